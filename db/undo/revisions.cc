#include "db/undo/revisions.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/text.h"
#include "db/gaps.h"
#include "db/reads.h"
#include "engine/history_gap.h"
#include "engine/key_bounds.h"

namespace strata::undo {
namespace {

Status CheckRevertOptions(const RevertOptions& options) {
  const bool has_span =
      options.made_by || options.user || options.after != Revision();
  if (std::min({options.revision, options.after, options.until}) < Revision() ||
      (options.revision == Revision() && !has_span)) {
    return InvalidArgumentError(
        "a revert needs a positive revision, or an author, a user or the "
        "beginning of a span");
  }
  if (options.revision != Revision() &&
      (has_span || options.until != Revision())) {
    return InvalidArgumentError(
        "a revert takes either one revision, or an author, a user and a span");
  }
  // It may be an unset variable, and would select all anonymous writes.
  if (options.made_by == "" || options.user == "")
    return InvalidArgumentError("the name in a revert must not be empty");
  return Status::Ok();
}

Status UnknownPast(Revision revision, const std::string& why) {
  return OutOfRangeError("cannot revert revision " +
                         std::to_string(revision.value()) + ": " + why)
      .WithReason(Reason::kCompacted);
}

class RevisionReader {
 public:
  RevisionReader(Db* db, const RevertOptions& options)
      : db_(*db), options_(options) {}

  StatusOr<std::vector<RevisionDiff>> Read(Revision latest) {
    ChangesOptions selection = {.prefix = options_.prefix.value_or(""),
                                .after = options_.after,
                                .until = options_.until,
                                .prev_kv = true,
                                .by = options_.made_by,
                                .user = options_.user};
    if (is_one()) {
      selection.after = options_.revision - 1;
      selection.until = options_.revision;
    } else if (selection.until == Revision() && latest > selection.after) {
      selection.until = latest;
    }
    Status read = Collect(selection);
    // One revision may lie wholly among the keys that rules have kept.
    if (read.reason() == Reason::kCompacted && is_one() && !options_.prefix) {
      selection.skip_gaps = true;
      RETURN_IF_ERROR(Collect(selection));
      if (!changes_.empty()) read = CheckOutsideLosses();
    }
    RETURN_IF_ERROR(WithRemedy(read));
    while (!changes_.empty()) RETURN_IF_ERROR(TakeNewest());
    if (!unproven_.empty())
      RETURN_IF_ERROR(options_.prefix ? CheckPurgedKeys() : CheckWhole());
    if (!is_one() || !revisions_.empty()) return std::move(revisions_);
    return NotFoundError(
        "revision " + std::to_string(options_.revision.value()) +
        " has no change" +
        (options_.prefix ? " under " + QuotedShort(*options_.prefix) : "") +
        ", or its keys were purged");
  }

 private:
  bool is_one() const { return options_.revision != Revision(); }

  Status Collect(const ChangesOptions& selection) {
    changes_.clear();
    uint64_t bytes = 0;
    ChangeIterator changes = db_.Changes(selection);
    for (const WatchedChange& change : changes) {
      bytes += sizeof change + sizeof(KeyDiff) + 2 * change.kv->key.size() +
               change.kv->value.size() +
               (change.prev ? (*change.prev)->value.size() : 0);
      if (bytes > options_.max_bytes) {
        return ResourceExhaustedError(
            "the selected changes exceed max_bytes, and nothing was written; "
            "revert fewer revisions at a time, the newest first, or raise that "
            "limit");
      }
      changes_.push_back(change);
    }
    return changes.status();
  }

  // Changes with skip_gaps also lists what is left within a loss. Where a
  // repair is uncertain, that may be only a part of the revision. In an
  // imported store, the oldest known version of a key looks like its first, and
  // reverting that would delete the key.
  Status CheckOutsideLosses() const {
    for (const WatchedChange& change : changes_) {
      const KeyValue& kv = *change.kv;
      const std::string end = std::string(kv.key) + '\0';
      ASSIGN_OR_RETURN(
          const auto gaps,
          db_.Gaps(
              {.begin = kv.key, .end = end, .revision = options_.revision}));
      if (!gaps.empty() && gaps[0].cause == HistoryGap::Cause::kLost)
        return errors::NotKept(gaps[0]);
      if (!change.is_delete && kv.version == 1)
        RETURN_IF_ERROR(db_.Get(kv.key, options_.revision - 1).status());
    }
    return Status::Ok();
  }

  Status WithRemedy(const Status& error) const {
    const std::string hint = error.hint() + (error.hint().empty() ? "" : "; ");
    if (error.code() == Code::kPermissionDenied && !options_.prefix) {
      return error.WithHint(hint +
                            "a revision may have changed any key, so pass a "
                            "prefix that you may read");
    }
    if (error.reason() != Reason::kCompacted) return error;
    return error.WithHint(
        hint + "nothing was reverted. " +
        (is_one() ? "Pass" : "Begin the span later, or pass") +
        " a prefix whose history is kept, or undo from an archive");
  }

  // Moves the last revision of changes_ to revisions_.
  Status TakeNewest() {
    const WatchedChange& last = changes_.back();
    const Revision revision = last.kv->mod_revision;
    const auto first = std::ranges::partition_point(
        changes_, [&](const auto& c) { return c.kv->mod_revision < revision; });
    if (!last.ends_revision || last.sequence != changes_.end() - first)
      unproven_.push_back(revision);
    std::stable_sort(first, changes_.end(), [](const auto& a, const auto& b) {
      return a.kv->key < b.kv->key;
    });
    std::vector<KeyDiff> keys;
    for (auto at = first; at != changes_.end(); ++at) {
      if (at == first || (at - 1)->kv->key != at->kv->key) {
        if (!at->prev && (at->is_delete || at->kv->version != 1)) {
          return UnknownPast(
              revision,
              "the earlier value of " + QuotedShort(at->kv->key) +
                  " was purged or compacted, or is lost; pass a prefix without "
                  "that key, or write the value yourself");
        }
        keys.push_back({at->prev, std::nullopt});
      }
      keys.back().after = at->is_delete ? std::nullopt : std::optional(at->kv);
    }
    std::erase_if(keys, [](const KeyDiff& key) { return key.key().empty(); });
    revisions_.push_back({revision, std::move(keys)});
    changes_.erase(first, changes_.end());
    return Status::Ok();
  }

  // A purge compacts, so a revision that is not compacted is whole.
  Status CheckWhole() const {
    Status recent = api::CheckReadable(db_, kZeroKey, unproven_.back() - 1);
    if (recent.reason() != Reason::kCompacted) return recent;
    return UnknownPast(
        unproven_.back(),
        "it may also have changed keys that no rule has kept, or that were "
        "purged; pass a prefix, even an empty one, to revert the known part "
        "under it");
  }

  // Changes skips the past of a purged key. Say a revision has moved money from
  // acct/ann to acct/bob, and bob's past is purged: its known part under acct/
  // would give ann the money back, and leave it with bob too.
  Status CheckPurgedKeys() const {
    const StatusOr<Revision> purged = db_.PurgedRevision();
    if (purged.ok() && *purged < unproven_.back()) return Status::Ok();
    HistoryGap latest;
    RETURN_IF_ERROR(api::ForEachPart(
        api::GapsAt(db_, unproven_.back()),
        KeyBounds::Of(IteratorOptions{.prefix = *options_.prefix}), nullptr,
        [&latest](const HistoryGap& gap) {
          if (gap.cause == HistoryGap::Cause::kPurged &&
              gap.oldest_revision > latest.oldest_revision)
            latest = gap;
          return Status::Ok();
        }));
    for (const Revision revision : unproven_) {
      if (revision >= latest.oldest_revision ||
          (purged.ok() && revision > *purged) || IsWholeAmongAllKeys(revision))
        continue;
      return UnknownPast(
          revision, "it may also have changed " + QuotedShort(latest.begin) +
                        ", whose past was purged; pass a prefix without "
                        "that key, or use undo");
    }
    return Status::Ok();
  }

  bool IsWholeAmongAllKeys(Revision revision) const {
    ChangeIterator changes = db_.Changes({.after = revision - 1,
                                          .until = revision,
                                          .prev_kv = true,
                                          .skip_gaps = true});
    uint32_t count = 0;
    for (const WatchedChange& change : changes) {
      if (change.sequence != ++count) break;
      if (change.ends_revision) return true;
    }
    return false;
  }

  Db& db_;
  const RevertOptions& options_;
  std::vector<WatchedChange> changes_;
  std::vector<RevisionDiff> revisions_;
  // Those whose changes do not show that they are whole, the newest first.
  std::vector<Revision> unproven_;
};

}  // namespace

StatusOr<std::vector<RevisionDiff>> ReadRevisions(Db* db,
                                                  const RevertOptions& options,
                                                  Revision latest) {
  RETURN_IF_ERROR(CheckRevertOptions(options));
  auto read = RevisionReader(db, options).Read(latest);
  // A compaction during the read leaves a whole revision unproven.
  if (read.status().reason() != Reason::kCompacted) return read;
  return RevisionReader(db, options).Read(latest);
}

}  // namespace strata::undo
