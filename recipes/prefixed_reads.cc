#include "recipes/prefixed_reads.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/history/history_gap.h"
#include "engine/key_bounds.h"
#include "library/db/key_intervals.h"
#include "recipes/prefix_codec.h"
#include "strata/sources.h"

namespace strata {
namespace {

// The stored keys of [begin, end), where an empty `end` is no bound.
KeyBounds BoundsUnder(const std::string& prefix, std::string_view begin,
                      std::string_view end) {
  const std::string full_begin = std::string(prefix).append(begin);
  const std::string full_end =
      end.empty() ? std::string() : std::string(prefix).append(end);
  return KeyBounds::Of(
      IteratorOptions{.prefix = prefix, .begin = full_begin, .end = full_end});
}

// The store's hint has full keys, perhaps of others.
Status WithKeylessHint(const Status& status) {
  if (status.reason() != Reason::kCompacted) return status;
  return status.WithHint(
      "the history of some keys begins later; list their gaps, or pass "
      "skip_gaps");
}

std::vector<HistoryGap> WithoutPrefix(const std::string& prefix,
                                      std::vector<HistoryGap> gaps) {
  for (HistoryGap& gap : gaps) {
    for (std::string* key : {&gap.begin, &gap.end, &gap.prefix}) {
      key->erase(0, key->starts_with(prefix) ? prefix.size() : key->size());
    }
  }
  return gaps;
}

Record WithoutPrefix(size_t size, const Record& record) {
  KeyValue kv = *record;
  kv.key.remove_prefix(size);
  return {kv, std::make_shared<const Record>(record)};
}

// Rewrites the hints of a view, which may outlive its Db.
struct ViewHints {
  Status operator()(const Status& status, std::string_view begin,
                    std::string_view end) const {
    if (status.ok()) return status;
    const StatusOr<const Db*> db = prefixed.Get();
    if (!db.ok()) return WithKeylessHint(status);
    return WithOwnHint(status, **db,
                       {.begin = begin, .end = end, .revision = revision});
  }

  api::WeakDb prefixed;
  Revision revision;
};

class PrefixedPages : public PageReader {
 public:
  PrefixedPages(std::unique_ptr<PageReader> pages, std::string_view prefix,
                const ViewHints* hints)
      : pages_(std::move(pages)), prefix_(prefix), hints_(*hints) {}

  Status Read(const Request& request, Page* page) override {
    const KeyBounds bounds = BoundsUnder(prefix_, request.begin, request.end);
    Request stored = request;
    stored.begin = bounds.begin;
    stored.end = bounds.end;
    RETURN_IF_ERROR(
        hints_(pages_->Read(stored, page), request.begin, request.end));
    for (KeyValue& kv : page->kvs) kv.key.remove_prefix(prefix_.size());
    return Status::Ok();
  }

 private:
  const std::unique_ptr<PageReader> pages_;
  const std::string prefix_;
  const ViewHints& hints_;
};

class PrefixedSource : public ViewSource {
 public:
  PrefixedSource(ReadView view, std::string_view prefix, api::WeakDb prefixed)
      : view_(std::move(view)),
        prefix_(prefix),
        hints_{std::move(prefixed), view_.revision()} {}

  Revision revision() const override { return view_.revision(); }
  StatusOr<std::optional<Record>> ReadKey(std::string_view key) const override {
    auto found = view_.Get(AddPrefix(prefix_)(key));
    if (!found.ok()) return hints_(found.status(), key, KeyAfter(key));
    if (std::optional<Record>& record = *found)
      record = WithoutPrefix(prefix_.size(), *record);
    return found;
  }
  StatusOr<FoundRecords> ReadKeys(
      std::span<const std::string_view> keys) const override {
    AddPrefix add(prefix_);
    std::vector<std::string_view> stored(keys.begin(), keys.end());
    for (std::string_view& key : stored) key = add(key);
    StatusOr<FoundRecords> found = view_.GetMany(stored);
    if (!found.ok()) return WithKeylessHint(found.status());
    for (std::optional<Record>& record : *found) {
      if (record) record = WithoutPrefix(prefix_.size(), *record);
    }
    return found;
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    StatusOr<RangeResult> result = view_.Range(AddPrefix(prefix_)(request));
    if (result.ok()) return CutPrefix(prefix_.size(), *std::move(result));
    const KeyBounds keys = KeyBounds::Of(request.range);
    return hints_(result.status(), keys.begin, keys.end);
  }
  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override {
    AddPrefix add(prefix_);
    std::vector<std::string_view> stored(keys.begin(), keys.end());
    for (std::string_view& key : stored) key = add(key);
    StatusOr<Deadlines> deadlines = view_.source()->ReadDeadlines(stored);
    if (!deadlines.ok()) return WithKeylessHint(deadlines.status());
    return deadlines;
  }
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override {
    return std::make_unique<PrefixedPages>(
        view_.source()->NewPageReader(keys_only), prefix_, &hints_);
  }

 private:
  const ReadView view_;
  const std::string prefix_;
  const ViewHints hints_;
};

class PrefixedChangeSource : public ChangeSource {
 public:
  PrefixedChangeSource(ChangeIterator changes, std::string_view prefix)
      : changes_(std::move(changes)), prefix_(prefix) {}

  // One change at a time: `changes_` does the buffering.
  StatusOr<std::vector<WatchedChange>> Read() override {
    if (std::exchange(started_, true)) changes_.Next();
    RETURN_IF_ERROR(WithKeylessHint(changes_.status()));
    std::vector<WatchedChange> next;
    if (changes_.Valid())
      CutPrefix(prefix_.size(), &next.emplace_back(*changes_));
    return next;
  }
  std::string NextPageToken() override { return changes_.next_page_token(); }
  std::vector<HistoryGap> TakeGaps() override {
    return WithoutPrefix(prefix_, changes_.gaps());
  }

 private:
  ChangeIterator changes_;
  const std::string prefix_;
  bool started_ = false;
};

class PrefixedDiffSource : public DiffSource {
 public:
  PrefixedDiffSource(DiffIterator diff, std::string_view prefix)
      : diff_(std::move(diff)), prefix_(prefix) {}

  StatusOr<std::vector<KeyDiff>> Read() override {
    if (std::exchange(started_, true)) diff_.Next();
    RETURN_IF_ERROR(WithKeylessHint(diff_.status()));
    std::vector<KeyDiff> next;
    if (!diff_.Valid()) return next;
    KeyDiff& key = next.emplace_back(*diff_);
    if (key.before) key.before = WithoutPrefix(prefix_.size(), *key.before);
    if (key.after) key.after = WithoutPrefix(prefix_.size(), *key.after);
    return next;
  }
  std::vector<HistoryGap> TakeGaps() override {
    return WithoutPrefix(prefix_, diff_.gaps());
  }

 private:
  DiffIterator diff_;
  const std::string prefix_;
  bool started_ = false;
};

}  // namespace

ReadView PrefixedView(ReadView view, std::string_view prefix,
                      api::WeakDb prefixed) {
  return ReadView(std::make_shared<PrefixedSource>(std::move(view), prefix,
                                                   std::move(prefixed)));
}

ChangeIterator PrefixedChanges(Db* db, std::string_view prefix,
                               const ChangesOptions& options) {
  const KeyBounds keys = KeyBounds::Of(options);
  const KeyBounds bounds =
      BoundsUnder(std::string(prefix), keys.begin, keys.end);
  ChangesOptions stored = options;
  stored.prefix = {};
  stored.begin = bounds.begin;
  stored.end = bounds.end;
  ChangeIterator changes = db->Changes(stored);
  const Revision until = changes.until();
  return {std::make_unique<PrefixedChangeSource>(std::move(changes), prefix),
          until};
}

DiffIterator PrefixedDiff(const Db& db, std::string_view prefix,
                          const DiffOptions& options) {
  const KeyBounds keys = KeyBounds::Of(options);
  const KeyBounds bounds =
      BoundsUnder(std::string(prefix), keys.begin, keys.end);
  DiffOptions stored = options;
  stored.prefix = {};
  stored.begin = bounds.begin;
  stored.end = bounds.end;
  DiffIterator diff = db.Diff(stored);
  const Revision from = diff.from();
  const Revision to = diff.to();
  return {std::make_unique<PrefixedDiffSource>(std::move(diff), prefix), from,
          to};
}

StatusOr<std::vector<HistoryGap>> PrefixedGaps(const Db& db,
                                               const std::string& prefix,
                                               const GapOptions& options) {
  const KeyBounds keys = KeyBounds::Of(options);
  const KeyBounds bounds = BoundsUnder(prefix, keys.begin, keys.end);
  ASSIGN_OR_RETURN(std::vector<HistoryGap> gaps,
                   db.Gaps({.begin = bounds.begin,
                            .end = bounds.end,
                            .revision = options.revision,
                            .until = options.until}));
  return WithoutPrefix(prefix, std::move(gaps));
}

Status WithOwnHint(const Status& status, const Db& prefixed,
                   const GapOptions& keys) {
  if (status.reason() != Reason::kCompacted) return status;
  const auto gaps = prefixed.Gaps(keys);
  if (!gaps.ok() || gaps->empty()) return WithKeylessHint(status);
  const auto longest =
      std::ranges::min_element(*gaps, {}, &HistoryGap::oldest_revision);
  return status.WithHint(errors::NotKept(*longest).hint());
}

void CutPrefix(size_t size, WatchedChange* change) {
  change->kv = WithoutPrefix(size, change->kv);
  if (change->prev) change->prev = WithoutPrefix(size, *change->prev);
}

}  // namespace strata
