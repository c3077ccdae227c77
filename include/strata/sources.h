#ifndef STRATA_INCLUDE_STRATA_SOURCES_H_
#define STRATA_INCLUDE_STRATA_SOURCES_H_

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "strata/diff.h"
#include "strata/keep.h"
#include "strata/record.h"
#include "strata/requests.h"
#include "strata/status.h"
#include "strata/types.h"

// The interfaces behind ReadView and the iterators. Only a subclass of Db that
// overrides NewView, Changes or Diff needs this header. Each object may outlive
// its Db, and must then return errors.
namespace strata {

// Supplies the keys of one Iterator. Used by one thread at a time.
class PageReader {
 public:
  struct Request {
    std::string_view begin = {};  // inclusive; never empty
    std::string_view end = {};    // exclusive, > begin; empty: no bound
    bool reverse = false;
    // The range is what the previous page left, and the direction is the same.
    // After a seek it is false, and a short page is likely to be enough.
    bool continues = false;
    // After a seek, a guess of how many keys will be read. 0: unknown.
    size_t expected_keys = 0;
  };
  struct Page {
    std::vector<KeyValue> kvs = {};  // empty only if the range has no key
    bool more = false;               // the range may have further keys
  };

  virtual ~PageReader() = default;

  // Fills the empty `page` with the first keys of the range in ascending order,
  // or with its last keys in descending order. The reader chooses how many.
  // Their bytes stay valid until the next Read or the reader's destruction,
  // even if the Db is closed.
  virtual Status Read(const Request& request, Page* page) = 0;
};

// A store at one revision. Thread-safe.
class ViewSource {
 public:
  virtual ~ViewSource() = default;

  virtual Revision revision() const = 0;
  // `request.revision` is revision().
  virtual StatusOr<RangeResult> Range(const RangeRequest& request) const = 0;
  // The reader is destroyed before this source. The default one calls Range.
  virtual std::unique_ptr<PageReader> NewPageReader(bool keys_only) const;

  // One result for each of `keys`, or none at all if no key of the store has a
  // deadline, as the default says.
  using Deadlines = std::vector<std::optional<Timestamp>>;
  virtual StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> /*keys*/) const {
    return Deadlines();
  }
  // For ReadView::Gaps.
  virtual StatusOr<std::vector<HistoryGap>> SkippedGaps(
      const GapOptions& /*options*/) const {
    return std::vector<HistoryGap>();
  }
  // `key` is not empty. The default calls Range.
  virtual StatusOr<std::optional<Record>> ReadKey(std::string_view key) const;
  // No key is empty. The default calls ReadKey for each.
  virtual StatusOr<FoundRecords> ReadKeys(
      std::span<const std::string_view> keys) const;
};

// Supplies the changes of one ChangeIterator. Used by one thread at a time.
class ChangeSource {
 public:
  virtual ~ChangeSource() = default;

  // Returns the next changes, or none at the end.
  virtual StatusOr<std::vector<WatchedChange>> Read() = 0;
  // The iterator calls each of these once, at the end.
  virtual std::string NextPageToken() { return {}; }
  virtual std::vector<HistoryGap> TakeGaps() { return {}; }
};

// Supplies the keys of one DiffIterator. Used by one thread at a time.
class DiffSource {
 public:
  virtual ~DiffSource() = default;

  // Returns the next keys, or none at the end.
  virtual StatusOr<std::vector<KeyDiff>> Read() = 0;
  // The iterator calls it once, at the end.
  virtual std::vector<HistoryGap> TakeGaps() { return {}; }
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_SOURCES_H_
