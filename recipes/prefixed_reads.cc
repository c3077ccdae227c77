#include "recipes/prefixed_reads.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "db/key_bounds.h"
#include "recipes/prefix_codec.h"
#include "strata/sources.h"

namespace strata {
namespace {

// The stored keys of [begin, end), where an empty `end` is no bound.
api::KeyBounds BoundsUnder(const std::string& prefix, std::string_view begin,
                           std::string_view end) {
  const std::string full_begin = std::string(prefix).append(begin);
  const std::string full_end =
      end.empty() ? std::string() : std::string(prefix).append(end);
  return api::KeyBounds::Of(
      IteratorOptions{.prefix = prefix, .begin = full_begin, .end = full_end});
}

class PrefixedPages : public PageReader {
 public:
  PrefixedPages(std::unique_ptr<PageReader> pages, std::string_view prefix)
      : pages_(std::move(pages)), prefix_(prefix) {}

  Status Read(const Request& request, Page* page) override {
    const api::KeyBounds bounds =
        BoundsUnder(prefix_, request.begin, request.end);
    Request stored = request;
    stored.begin = bounds.begin;
    stored.end = bounds.end;
    RETURN_IF_ERROR(pages_->Read(stored, page));
    for (KeyValue& kv : page->kvs) kv.key.remove_prefix(prefix_.size());
    return Status::Ok();
  }

 private:
  const std::unique_ptr<PageReader> pages_;
  const std::string prefix_;
};

class PrefixedSource : public ViewSource {
 public:
  PrefixedSource(ReadView view, std::string_view prefix)
      : view_(std::move(view)), prefix_(prefix) {}

  Revision revision() const override { return view_.revision(); }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    ASSIGN_OR_RETURN(RangeResult result,
                     view_.Range(AddPrefix(prefix_)(request)));
    return CutPrefix(prefix_.size(), std::move(result));
  }
  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override {
    AddPrefix add(prefix_);
    std::vector<std::string_view> stored(keys.begin(), keys.end());
    for (std::string_view& key : stored) key = add(key);
    return view_.source()->ReadDeadlines(stored);
  }
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override {
    return std::make_unique<PrefixedPages>(
        view_.source()->NewPageReader(keys_only), prefix_);
  }

 private:
  const ReadView view_;
  const std::string prefix_;
};

class PrefixedChangeSource : public ChangeSource {
 public:
  PrefixedChangeSource(ChangeIterator changes, size_t prefix_size)
      : changes_(std::move(changes)), prefix_size_(prefix_size) {}

  // One change at a time: `changes_` does the buffering.
  StatusOr<std::vector<WatchedChange>> Read() override {
    if (std::exchange(started_, true)) changes_.Next();
    RETURN_IF_ERROR(changes_.status());
    std::vector<WatchedChange> next;
    if (changes_.Valid())
      CutPrefix(prefix_size_, &next.emplace_back(*changes_));
    return next;
  }

 private:
  ChangeIterator changes_;
  const size_t prefix_size_;
  bool started_ = false;
};

Record WithoutPrefix(size_t size, const Record& record) {
  KeyValue kv = *record;
  kv.key.remove_prefix(size);
  return {kv, std::make_shared<const Record>(record)};
}

class PrefixedDiffSource : public DiffSource {
 public:
  PrefixedDiffSource(DiffIterator diff, size_t prefix_size)
      : diff_(std::move(diff)), prefix_size_(prefix_size) {}

  StatusOr<std::vector<KeyDiff>> Read() override {
    if (std::exchange(started_, true)) diff_.Next();
    RETURN_IF_ERROR(diff_.status());
    std::vector<KeyDiff> next;
    if (!diff_.Valid()) return next;
    KeyDiff& key = next.emplace_back(*diff_);
    if (key.before) key.before = WithoutPrefix(prefix_size_, *key.before);
    if (key.after) key.after = WithoutPrefix(prefix_size_, *key.after);
    return next;
  }

 private:
  DiffIterator diff_;
  const size_t prefix_size_;
  bool started_ = false;
};

}  // namespace

ReadView PrefixedView(ReadView view, std::string_view prefix) {
  return ReadView(std::make_shared<PrefixedSource>(std::move(view), prefix));
}

ChangeIterator PrefixedChanges(Db* db, std::string_view prefix,
                               const ChangesOptions& options) {
  const api::KeyBounds keys = api::KeyBounds::Of(options);
  const api::KeyBounds bounds =
      BoundsUnder(std::string(prefix), keys.begin, keys.end);
  ChangesOptions stored = options;
  stored.prefix = {};
  stored.begin = bounds.begin;
  stored.end = bounds.end;
  ChangeIterator changes = db->Changes(stored);
  const Revision until = changes.until();
  return {
      std::make_unique<PrefixedChangeSource>(std::move(changes), prefix.size()),
      until};
}

DiffIterator PrefixedDiff(const Db& db, std::string_view prefix,
                          const DiffOptions& options) {
  const api::KeyBounds keys = api::KeyBounds::Of(options);
  const api::KeyBounds bounds =
      BoundsUnder(std::string(prefix), keys.begin, keys.end);
  DiffOptions stored = options;
  stored.prefix = {};
  stored.begin = bounds.begin;
  stored.end = bounds.end;
  DiffIterator diff = db.Diff(stored);
  const Revision from = diff.from();
  const Revision to = diff.to();
  return {std::make_unique<PrefixedDiffSource>(std::move(diff), prefix.size()),
          from, to};
}

StatusOr<std::vector<HistoryGap>> PrefixedGaps(const Db& db,
                                               const std::string& prefix,
                                               const GapOptions& options) {
  const api::KeyBounds keys = api::KeyBounds::Of(options);
  const api::KeyBounds bounds = BoundsUnder(prefix, keys.begin, keys.end);
  ASSIGN_OR_RETURN(std::vector<HistoryGap> gaps,
                   db.Gaps({.begin = bounds.begin,
                            .end = bounds.end,
                            .revision = options.revision}));
  for (HistoryGap& gap : gaps) {
    for (std::string* key : {&gap.begin, &gap.end, &gap.prefix}) {
      key->erase(0, key->starts_with(prefix) ? prefix.size() : key->size());
    }
  }
  return gaps;
}

void CutPrefix(size_t size, WatchedChange* change) {
  change->kv = WithoutPrefix(size, change->kv);
  if (change->prev) change->prev = WithoutPrefix(size, *change->prev);
}

}  // namespace strata
