#include "library/db/diff.h"

#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "base/shortage.h"
#include "engine/key_value.h"
#include "library/db/gaps.h"
#include "library/db/keep.h"
#include "library/db/reads.h"
#include "strata/db.h"
#include "strata/sources.h"

// DiffIterator, and Db's default Diff.
namespace strata {
namespace {

class MergedRanges : public DiffSource {
 public:
  MergedRanges(Iterator before, Iterator after, bool rewritten)
      : before_(std::move(before)),
        after_(std::move(after)),
        rewritten_(rewritten) {
    before_.SeekToFirst();
    after_.SeekToFirst();
  }

  // Returns one key, as the iterators buffer their pages themselves.
  StatusOr<std::vector<KeyDiff>> Read() override {
    std::vector<KeyDiff> found;
    while (found.empty()) {
      // A failed iterator looks like one at its end.
      RETURN_IF_ERROR(before_.status());
      RETURN_IF_ERROR(after_.status());
      const bool in_before = IsNext(before_, after_);
      const bool in_after = IsNext(after_, before_);
      if (!in_before && !in_after) break;
      if (!in_before || !in_after || Differ(*before_, *after_)) {
        KeyDiff& diff = found.emplace_back();
        if (in_before) diff.before = Record::Copy(*before_);
        if (in_after) diff.after = Record::Copy(*after_);
      }
      if (in_before) before_.Next();
      if (in_after) after_.Next();
    }
    return found;
  }

 private:
  static bool IsNext(const Iterator& it, const Iterator& other) {
    return it.Valid() && (!other.Valid() || it->key <= other->key);
  }
  bool Differ(const KeyValue& a, const KeyValue& b) const {
    // The views may be of different stores, so equal revisions prove nothing.
    return (rewritten_ && a.mod_revision != b.mod_revision) ||
           a.lease != b.lease || a.value != b.value;
  }

  Iterator before_;
  Iterator after_;
  const bool rewritten_;
};

// DiffOptions::skip_gaps: where a diff meets a gap, it continues with the known
// parts of its remaining keys.
class PartialDiff : public DiffSource {
 public:
  PartialDiff(api::WeakDb db, const DiffOptions& options, Revision to)
      : db_(std::move(db)),
        keys_(KeyBounds::Of(options)),
        form_{.from = api::FromRevision(options),
              .to = to,
              .rewritten = options.rewritten},
        parts_{keys_} {}

  StatusOr<std::vector<KeyDiff>> Read() override {
    ASSIGN_OR_RETURN(const Db* const db, db_.Get());
    while (!parts_.empty()) {
      Advance(*db);
      if (diff_->Valid()) {
        parts_.front().begin = KeyAfter((*diff_)->key());
        return std::vector{**diff_};
      }
      const Status ended = std::exchange(diff_, std::nullopt)->status();
      const KeyBounds rest = std::move(parts_.front());
      parts_.pop_front();
      if (!ended.ok()) RETURN_IF_ERROR(Split(*db, rest, ended));
    }
    if (skipped_) {
      ASSIGN_OR_RETURN(gaps_, api::GapsAt(*db, older(), newer())(keys_));
    }
    return std::vector<KeyDiff>();
  }
  std::vector<HistoryGap> TakeGaps() override { return std::move(gaps_); }

 private:
  Revision older() const { return std::min(form_.from, form_.to); }
  Revision newer() const { return std::max(form_.from, form_.to); }

  void Advance(const Db& db) {
    if (diff_) return diff_->Next();
    DiffOptions options = form_;
    options.begin = parts_.front().begin;
    options.end = parts_.front().end;
    const api::AcrossPurges skips_gaps;
    diff_ = db.Diff(options);
  }

  Status Split(const Db& db, const KeyBounds& keys, const Status& error) {
    if (error.reason() != Reason::kCompacted) return error;
    // Changes only reads, although it is not const.
    const auto changes =
        api::ChangesBetween(const_cast<Db*>(&db), older(), newer());
    ASSIGN_OR_RETURN(
        const auto known,
        api::ListParts(api::GapsAt(db, older(), newer()), keys, changes));
    if (known == std::vector{keys}) return error;
    parts_.insert(parts_.begin(), known.begin(), known.end());
    skipped_ = true;
    return Status::Ok();
  }

  const api::WeakDb db_;
  const KeyBounds keys_;
  const DiffOptions form_;            // without keys
  std::deque<KeyBounds> parts_;       // unread
  std::optional<DiffIterator> diff_;  // of the first part
  bool skipped_ = false;
  std::vector<HistoryGap> gaps_;
};

StatusOr<std::optional<Record>> CopyIfAny(std::string_view encoded) {
  if (encoded.empty()) return std::optional<Record>();
  ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(encoded));
  return std::optional<Record>(Record::Copy(kv));
}

}  // namespace

std::unique_ptr<DiffSource> api::MergeViews(const ReadView& from,
                                            const ReadView& to,
                                            const DiffOptions& options) {
  const IteratorOptions keys = {
      .prefix = options.prefix, .begin = options.begin, .end = options.end};
  return std::make_unique<MergedRanges>(
      from.NewIterator(keys), to.NewIterator(keys), options.rewritten);
}

StatusOr<KeyDiff> api::DecodeKeyDiff(std::string_view before,
                                     std::string_view after) {
  KeyDiff diff;
  ASSIGN_OR_RETURN(diff.before, CopyIfAny(before));
  ASSIGN_OR_RETURN(diff.after, CopyIfAny(after));
  return diff;
}

// Subclasses leave `skip_gaps` to this, which calls them for each part.
DiffIterator Db::Diff(const DiffOptions& options) const {
  if (options.skip_gaps) {
    const StatusOr<ReadView> to = NewPartialView(options.to);
    if (!to.ok()) return DiffIterator(to.status());
    return {std::make_unique<PartialDiff>(api::WeakDb{this, lifetime_.token},
                                          options, to->revision()),
            api::FromRevision(options), to->revision()};
  }
  const StatusOr<ReadView> from = NewView(api::FromRevision(options));
  if (!from.ok()) return DiffIterator(from.status());
  const StatusOr<ReadView> to = NewView(options.to);
  if (!to.ok()) return DiffIterator(to.status());
  return {api::MergeViews(*from, *to, options), from->revision(),
          to->revision()};
}

DiffIterator::DiffIterator(std::unique_ptr<DiffSource> source, Revision from,
                           Revision to)
    : source_(std::move(source)), from_(from), to_(to) {
  Load();
}

DiffIterator::DiffIterator(Status error) : status_(std::move(error)) {}
DiffIterator::DiffIterator(DiffIterator&&) noexcept = default;
DiffIterator& DiffIterator::operator=(DiffIterator&&) noexcept = default;
DiffIterator::~DiffIterator() = default;

void DiffIterator::Next() {
  if (Valid() && ++at_ == page_.size()) Load();
}

const KeyDiff& DiffIterator::operator*() const {
  static const KeyDiff none;
  return Valid() ? page_[at_] : none;
}

void DiffIterator::Load() try {
  page_.clear();
  at_ = 0;
  if (source_ == nullptr) return;
  StatusOr<std::vector<KeyDiff>> next = source_->Read();
  status_ = next.status();
  if (next.ok()) page_ = *std::move(next);
  if (!page_.empty()) return;
  if (status_.ok()) gaps_ = source_->TakeGaps();
  source_ = nullptr;
} catch (const std::bad_alloc&) {
  status_ = OutOfMemoryError();
  source_ = nullptr;
}

}  // namespace strata
