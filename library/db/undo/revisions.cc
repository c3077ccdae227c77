#include "library/db/undo/revisions.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "engine/history/history_gap.h"
#include "engine/key_bounds.h"
#include "library/db/gaps.h"
#include "library/db/keep.h"
#include "library/db/undo/extent.h"
#include "library/db/undo/remedies.h"

namespace strata::undo {
namespace {

Status CheckRevertOptions(const RevertOptions& options) {
  const bool has_span =
      options.made_by || options.user || options.after != Revision();
  if (std::min({options.revision, options.after, options.until}) < Revision()) {
    return InvalidArgumentError(
        "a revert's `revision`, `after` and `until` must not be negative");
  }
  if (options.revision == Revision() && !has_span) {
    return InvalidArgumentError(
        "a revert needs `revision`, `made_by`, `user` or `after`; to begin "
        "with the store's first write, set `after` to 1");
  }
  if (options.revision != Revision() &&
      (has_span || options.until != Revision())) {
    return InvalidArgumentError(
        "a revert takes either one `revision`, or `made_by`, `user`, `after` "
        "and `until`; leave out `revision` to revert several");
  }
  // An empty name may come from an unset variable. It would select all writes
  // without a name.
  if (options.made_by == "" || options.user == "") {
    return InvalidArgumentError(
        "the name in a revert must not be empty; to select everybody's "
        "revisions, leave it out and set `after` (--since)");
  }
  return Status::Ok();
}

Status WithAdvice(const Status& error, const std::string& advice) {
  if (advice.empty()) return error;
  return error.WithHint(error.hint() + (error.hint().empty() ? "" : "; ") +
                        advice);
}

// Reads the selected revisions, and makes sure that each is known well enough
// to be reverted. Say revision 5 has moved money from acct/ann to acct/bob. If
// a compaction or a purge has taken bob's change, a revert of the rest would
// give ann the money back, and leave it with bob too.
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
    // Part of the selected keys' history is unknown. A single revision may
    // still be complete, if it has changed only keys that rules have kept, so
    // read it again. A span may have lost entire revisions, and is refused.
    if (read.reason() == Reason::kCompacted && is_one()) {
      gap_ = read;
      selection.skip_gaps = true;
      RETURN_IF_ERROR(Collect(selection));
      if (!changes_.empty()) read = CheckOutsideLosses();
    }
    if (!read.ok()) return Explain(read);
    while (!changes_.empty()) RETURN_IF_ERROR(TakeNewest());
    RETURN_IF_ERROR(MeasureRevisions(&db_, options_, unproven_));
    RETURN_IF_ERROR(JudgeUnproven());
    if (!is_one() || !revisions_.empty()) return std::move(revisions_);
    return NotFoundError(Format(
        "revision {} has no change{}, or its keys were purged",
        options_.revision,
        options_.prefix ? Format(" under {}", QuotedShort(*options_.prefix))
                        : ""));
  }

 private:
  bool is_one() const { return options_.revision != Revision(); }

  Status Collect(const ChangesOptions& selection) {
    changes_.clear();
    uint64_t bytes = 0;
    const api::AcrossPurges judged_later;  // by JudgeUnproven
    ChangeIterator changes = db_.Changes(selection);
    for (const WatchedChange& change : changes) {
      bytes += sizeof change + sizeof(KeyDiff) + 2 * change.kv->key.size() +
               change.kv->value.size() +
               (change.prev ? (*change.prev)->value.size() : 0);
      if (bytes > options_.max_bytes) {
        return ResourceExhaustedError(
            Format("the selected changes exceed `max_bytes` (--max-bytes), and "
                   "nothing was written; raise that limit, or {}",
                   RemedyForSize(options_)));
      }
      changes_.push_back(change);
    }
    return changes.status();
  }

  // Refuses changes that lie where history was lost (Cause::kLost). With
  // skip_gaps, Changes lists the versions that have survived there, but a
  // revert cannot trust them. After a repair they may be only a part of their
  // revision. After an import, the oldest known version of a key looks like its
  // creation, and reverting that would delete the key.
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

  // Adds advice for the user to an error from reading the revisions' changes.
  Status Explain(const Status& error) const {
    if (error.code() == Code::kPermissionDenied && !options_.prefix) {
      return WithAdvice(error,
                        "a revision may have changed any key, so set `prefix` "
                        "(--prefix) to keys that you may read");
    }
    if (error.reason() != Reason::kCompacted) return error;
    return ExplainGap(error, KeysOf(changes_));
  }

  Status ExplainGap(const Status& error,
                    std::span<const std::string_view> keys) const {
    std::string remedy =
        is_one() ? RemedyForRevision(db_, options_, options_.revision, keys)
                 : RemedyForSpan(db_, options_);
    if (remedy.empty() && is_one()) remedy = RemedyByUndo();
    return WithAdvice(
        WithAdvice(WithAdvice(error, "nothing was reverted"), remedy),
        "if the store has an archive, `stratactl undo --archive URL` reads "
        "older history");
  }

  // Returns the advice to use an undo instead of the revert, or "". An undo
  // needs only a key's earlier value, which may have survived although the
  // history around it is lost. This is common after an import that has merged
  // many gaps in the history into a few large ones.
  std::string RemedyByUndo() const {
    const auto known = std::ranges::find_if(
        changes_, [](const auto& change) { return change.prev.has_value(); });
    if (known == changes_.end()) return "";
    return Format(
        "to restore a key whose earlier value is known, such as {}, undo it to "
        "revision {}, which discards its later changes too",
        QuotedShort(known->kv->key, 256), options_.revision.value() - 1);
  }

  Status UnknownPast(Revision revision, const std::string& why,
                     std::span<const std::string_view> keys) const {
    const std::string remedy = RemedyForRevision(db_, options_, revision, keys);
    return OutOfRangeError(
               Format("cannot revert revision {}: {}; {}", revision, why,
                      remedy.empty() ? "put the values that you want instead"
                                     : remedy))
        .WithReason(Reason::kCompacted);
  }

  static std::vector<std::string_view> KeysOf(
      std::span<const WatchedChange> changes) {
    std::vector<std::string_view> keys;
    for (const WatchedChange& change : changes) keys.push_back(change.kv->key);
    return keys;
  }

  static std::vector<std::string_view> KeysOf(const RevisionDiff& revision) {
    std::vector<std::string_view> keys;
    keys.reserve(revision.keys.size());
    for (const KeyDiff& diff : revision.keys) keys.push_back(diff.key());
    return keys;
  }

  // Moves the last revision of changes_ to revisions_.
  Status TakeNewest() {
    const WatchedChange& last = changes_.back();
    const Revision revision = last.kv->mod_revision;
    const auto first = std::ranges::partition_point(
        changes_, [&](const auto& c) { return c.kv->mod_revision < revision; });
    // A Prefixed Db lists the key that equals its prefix as an empty key, which
    // it cannot write.
    const auto selected = static_cast<uint32_t>(
        std::count_if(first, changes_.end(),
                      [](const auto& c) { return !c.kv->key.empty(); }));
    if (!last.ends_revision || last.sequence != selected) {
      unproven_.push_back({.revision = revision,
                           .selected = selected,
                           .may_have_more = last.sequence > selected});
    }
    std::stable_sort(first, changes_.end(), [](const auto& a, const auto& b) {
      return a.kv->key < b.kv->key;
    });
    std::vector<KeyDiff> keys;
    for (auto at = first; at != changes_.end(); ++at) {
      if (at == first || (at - 1)->kv->key != at->kv->key) {
        if (!at->prev && (at->is_delete || at->kv->version != 1)) {
          return UnknownPast(
              revision,
              Format(
                  "the earlier value of {} was purged or compacted, or is lost",
                  QuotedShort(at->kv->key)),
              KeysOf({first, changes_.end()}));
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

  // Handles the revisions that may have had more changes than the revert has
  // read. It marks each such revision as partial, or refuses it.
  Status JudgeUnproven() {
    auto diff = revisions_.begin();
    for (const Extent& extent : unproven_) {
      while (diff->revision != extent.revision) ++diff;
      diff->partial = !extent.is_all_selected();
      if (extent.lacks_changes) RETURN_IF_ERROR(JudgeMissingChanges(&*diff));
    }
    return Status::Ok();
  }

  // Decides about a revision of which the history lacks some changes. A gap is
  // a span in which the store records that the history of some keys is unknown.
  // A caller that passes a prefix accepts missing changes outside it. So the
  // question is whether a missing change may be under the prefix:
  //
  //   the prefix has a gap at the revision      refused
  //   a purge came after the revision           uncertain
  //   neither                                   only partial
  //
  // The second case exists because the purge of a deleted key leaves no gap. It
  // is not refused, since the missing changes may as well be those of keys that
  // no rule keeps, and no other prefix could then revert the revision.
  Status JudgeMissingChanges(RevisionDiff* diff) {
    const Revision revision = diff->revision;
    if (!options_.prefix) {
      return UnknownPast(revision,
                         "it may also have changed keys that no rule has kept, "
                         "or that were purged",
                         KeysOf(*diff));
    }
    if (!gap_.ok()) return ExplainGap(gap_, KeysOf(*diff));
    if (!purged_) RETURN_IF_ERROR(FindPurges());
    if (revision > *purged_) return Status::Ok();
    diff->uncertain = true;
    if (revision >= latest_purged_.oldest_revision) return Status::Ok();
    return UnknownPast(
        revision,
        Format("it may also have changed {}, whose past was purged",
               QuotedShort(latest_purged_.begin)),
        KeysOf(*diff));
  }

  Status FindPurges() {
    const StatusOr<Revision> purged = db_.PurgedRevision();
    // etcd and a program's own Db cannot report whether they have purged.
    // Assume that they have, after every revision.
    if (purged.status().code() != Code::kUnimplemented)
      RETURN_IF_ERROR(purged.status());
    purged_ = purged.ok() ? *purged : Revision(INT64_MAX);
    const Revision oldest = unproven_.back().revision;
    if (*purged_ < oldest) return Status::Ok();
    return api::ForEachPart(
        api::GapsAt(db_, oldest),
        KeyBounds::Of(IteratorOptions{.prefix = *options_.prefix}), nullptr,
        [this](const HistoryGap& gap) {
          if (gap.cause == HistoryGap::Cause::kPurged &&
              gap.oldest_revision > latest_purged_.oldest_revision)
            latest_purged_ = gap;
          return Status::Ok();
        });
  }

  Db& db_;
  const RevertOptions& options_;
  std::vector<WatchedChange> changes_;  // not yet in revisions_
  std::vector<RevisionDiff> revisions_;
  // The revisions that may have had more changes than the revert has read, the
  // newest first.
  std::vector<Extent> unproven_;
  // If the selected keys could be read only with skip_gaps, because part of
  // their history is unknown, this is the error of the read without it.
  Status gap_;
  // FindPurges sets these: Db::PurgedRevision, and the purged key under the
  // prefix whose history begins last.
  std::optional<Revision> purged_;
  HistoryGap latest_purged_;
};

}  // namespace

StatusOr<std::vector<RevisionDiff>> ReadRevisions(Db* db,
                                                  const RevertOptions& options,
                                                  Revision latest) {
  RETURN_IF_ERROR(CheckRevertOptions(options));
  auto read = RevisionReader(db, options).Read(latest);
  // A concurrent compaction may have ended the read. A second read finds the
  // same changes in the kept history, if a rule covers them.
  if (read.status().reason() != Reason::kCompacted) return read;
  return RevisionReader(db, options).Read(latest);
}

}  // namespace strata::undo
