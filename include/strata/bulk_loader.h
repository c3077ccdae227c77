#ifndef STRATA_INCLUDE_STRATA_BULK_LOADER_H_
#define STRATA_INCLUDE_STRATA_BULK_LOADER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "strata/db.h"

namespace strata {

// The size of the batches that a BulkLoader writes. The defaults are within the
// default limits of a store and of a server.
struct BulkLoadOptions {
  uint64_t batch_puts = 128;
  // Roughly, of keys and values. A put that is larger is written by itself.
  uint64_t batch_bytes = 1 << 20;
};

// Loads any number of keys into a Db quickly and in bounded memory: it writes
// them in batches, and does not wait for the disk after each.
//
//   strata::BulkLoader loader(db.get());
//   for (const auto& [key, value] : rows) {
//     if (!loader.Put(key, value).ok()) break;
//   }
//   auto revision = loader.Finish();  // returns the error, if there was one
//
// The store need not be empty, keys may come in any order, and the last put of
// a key wins. Other threads may read and write meanwhile.
//
// Keys in ascending order load several times faster. After about 2,000 of them,
// or fewer large ones, the loader collects up to 8 MiB of batches. A store from
// Db::Open then writes them to its files at once, without the log, while other
// writes wait. A store that needs every record in its log, such as one with an
// archive, gets the batches one by one.
//
// A load is not atomic. Each batch is one revision, which readers and watchers
// see as soon as it is written. After an error, a crash or a power loss, the
// store has the puts up to some point, in the order of the calls, and none
// after it. Repeat the load, or resume it from there.
//
// Used by one thread. Destroying it before Finish() discards the puts that are
// not yet written.
class BulkLoader {
 public:
  // `db` must outlive the loader. If it is null, calls return InvalidArgument.
  explicit BulkLoader(Db* db, const BulkLoadOptions& options = {});
  BulkLoader(const BulkLoader&) = delete;
  BulkLoader& operator=(const BulkLoader&) = delete;
  ~BulkLoader();

  // Copies the key and the value. An error, which may be about an earlier put,
  // ends the load: every later call returns it too.
  Status Put(std::string_view key, std::string_view value);

  // Writes the remaining puts and makes the whole load durable, whatever
  // DbOptions::durability says. Returns the revision at which the store has all
  // of it. Later calls return FailedPrecondition.
  StatusOr<Revision> Finish();

  // How many puts, from the first one on, are known to be in the store. They
  // survive a crash of the process.
  uint64_t written() const { return written_; }

 private:
  struct Piece;

  // Moves the pending batch into the piece, or else leaves the piece empty.
  Status Collect();
  Status WritePiece();
  StatusOr<Revision> Write(WriteBatch* batch, bool sync);

  Db* const db_;
  const BulkLoadOptions options_;
  Status status_;
  WriteBatch pending_;
  std::unique_ptr<Piece> piece_;  // precedes pending_; may be null
  std::string last_key_;
  uint64_t ascending_ = 0;  // the last puts, since a key was out of order
  uint64_t written_ = 0;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_BULK_LOADER_H_
