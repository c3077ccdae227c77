// Attempt::NewIterator.
#include <memory>
#include <string>
#include <utility>

#include "library/db/txn/attempt.h"
#include "strata/sources.h"

namespace strata::api {

// Merges the stored keys with the attempt's puts. Each page has one key, so
// that the next move sees the writes that were made in between.
class Attempt::Pages final : public PageReader {
 public:
  Pages(std::shared_ptr<Attempt*> attempt, Iterator stored, bool keys_only)
      : attempt_(std::move(attempt)),
        stored_(std::move(stored)),
        keys_only_(keys_only) {}

  Status Read(const Request& request, Page* page) override {
    if (*attempt_ == nullptr) {
      return FailedPreconditionError(
          "the iterator's attempt of the transaction has ended; create the "
          "iterator inside the transaction's function");
    }
    Attempt& attempt = **attempt_;
    if (request.continues) {
      if (at_stored_) Step();
    } else {
      reverse_ = request.reverse;
      Seek(attempt.hidden_.Trim(BoundsOf(request)));
    }
    SkipOverwritten(request, &attempt);
    RETURN_IF_ERROR(attempt.NoteOutdated(stored_.status()));
    Choose(request, &attempt, page);
    NotePassed(request, *page, &attempt);
    return Status::Ok();
  }

 private:
  static KeyBounds BoundsOf(const Request& request) {
    return {std::string(request.begin), std::string(request.end)};
  }
  bool has_stored() const { return !ended_ && stored_.Valid(); }
  void Step() { reverse_ ? stored_.Prev() : stored_.Next(); }

  void Seek(const KeyBounds& rest) {
    ended_ = rest.empty();
    if (ended_) return;
    if (!reverse_) return stored_.Seek(rest.begin);
    if (rest.end.empty()) return stored_.SeekToLast();
    stored_.SeekForPrev(rest.end);
    if (stored_.Valid() && stored_.key() == rest.end) stored_.Prev();
  }

  // Remembers what it skips, so that a queue's next seek does not repeat that.
  void SkipOverwritten(const Request& request, Attempt* attempt) {
    while (has_stored() && attempt->Overwritten(stored_.key())) {
      const KeyBounds bounds = BoundsOf(request);
      attempt->hidden_.Add(Through(bounds, stored_.key(), reverse_));
      const KeyBounds beyond = Beyond(bounds, stored_.key(), reverse_);
      const KeyBounds rest = attempt->hidden_.Trim(beyond);
      if (reverse_ ? rest.end == beyond.end : rest.begin == beyond.begin) {
        Step();
      } else {
        Seek(rest);
      }
    }
  }

  void Choose(const Request& request, Attempt* attempt, Page* page) {
    const Puts& puts = attempt->puts_;
    const std::string_view from = reverse_ ? request.end : request.begin;
    auto own = from.empty() ? puts.end() : puts.lower_bound(from);
    if (reverse_) own = own == puts.begin() ? puts.end() : std::prev(own);
    const bool has_own = own != puts.end() && own->first >= request.begin &&
                         (request.end.empty() || own->first < request.end);
    at_stored_ =
        has_stored() && (!has_own || (stored_.key() < own->first) != reverse_);
    page->more = at_stored_ || has_own;
    if (at_stored_) {
      page->kvs.push_back(*stored_);
      if (attempt->local_ == nullptr)
        attempt->AddRead(stored_.key(), stored_->mod_revision);
    } else if (has_own) {
      // A later put would overwrite the bytes.
      key_ = own->first;
      if (!keys_only_) value_ = own->second.value;
      page->kvs.push_back(
          {.key = key_, .value = value_, .lease = own->second.lease});
    }
  }

  void NotePassed(const Request& request, const Page& page, Attempt* attempt) {
    if (!request.continues) {
      if (passed_ == nullptr) {
        passed_ = &attempt->passed_.emplace_front();
      } else {
        attempt->read_ranges_.Add(*passed_);
      }
      *passed_ = BoundsOf(request);
    }
    if (reverse_) {
      passed_->begin = page.more ? page.kvs.front().key : request.begin;
    } else if (page.more) {
      passed_->end.assign(page.kvs.front().key).push_back('\0');
    } else {
      passed_->end = request.end;
    }
  }

  const std::shared_ptr<Attempt*> attempt_;
  Iterator stored_;  // not before the key that was returned last
  const bool keys_only_;
  bool reverse_ = false;
  bool ended_ = false;           // no stored key is left, wherever stored_ is
  bool at_stored_ = false;       // the key that was returned last is stored_'s
  KeyBounds* passed_ = nullptr;  // since the last seek; the attempt owns it
  std::string key_, value_;      // of an own put
};

// Serves one Iterator, which only asks for the revision and the reader.
class Attempt::Source final : public ViewSource {
 public:
  Source(Revision revision, std::unique_ptr<PageReader> pages)
      : revision_(revision), pages_(std::move(pages)) {}

  Revision revision() const override { return revision_; }
  StatusOr<RangeResult> Range(const RangeRequest& /*request*/) const override {
    return UnimplementedError("a transaction has no view");
  }
  std::unique_ptr<PageReader> NewPageReader(bool /*keys_only*/) const override {
    return std::move(pages_);
  }

 private:
  const Revision revision_;
  mutable std::unique_ptr<PageReader> pages_;
};

Iterator Attempt::NewIterator(const IteratorOptions& options) {
  if (options.revision != Revision() || options.skip_gaps) {
    return Iterator(InvalidArgumentError(
        "the iterator of a transaction reads the transaction's revision, and "
        "takes neither `revision` nor `skip_gaps`"));
  }
  if (Status opened = OpenView(); !opened.ok()) return Iterator(opened);
  if (for_iterators_ == nullptr)
    for_iterators_ = std::make_shared<Attempt*>(this);
  auto pages = std::make_unique<Pages>(
      for_iterators_, view_->NewIterator(options), options.keys_only);
  return {std::make_shared<Source>(revision_, std::move(pages)), options};
}

void Attempt::EndIterators() {
  if (for_iterators_ != nullptr) *for_iterators_ = nullptr;
}

}  // namespace strata::api
