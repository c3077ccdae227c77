#ifndef STRATA_INCLUDE_STRATA_PIECES_H_
#define STRATA_INCLUDE_STRATA_PIECES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "strata/db.h"
#include "strata/keys.h"

namespace strata {

struct PiecesOptions {
  Revision revision{};  // <= 0: the current one when the first piece is read
  bool keys_only = false;
  // The approximate size of a piece. A piece has at least one key.
  uint64_t piece_bytes = 1 << 20;
};

// Reads a range of any size page by page, in key order and at one revision:
//
//   Pieces pieces(db, KeysWithPrefix("pet/"));
//   while (!pieces.done()) {
//     auto piece = pieces.Next();
//     if (!piece.ok()) return Fail(piece.status());
//     for (const Record& pet : *piece) Feed(pet->key);
//   }
//
// A cluster limits a response by keys, not by bytes. With a Client, the number
// of keys is estimated from the previous pieces, up to kPieceKeysMax.
//
// Not thread-safe. Borrows the Db.
inline constexpr int64_t kPieceKeysMax = 4096;

class Pieces {
 public:
  Pieces(const Db* db, Keys keys, const PiecesOptions& options = {});

  // Returns the next piece, or an empty one at the end. OutOfRange if the
  // revision has been compacted: the earlier pieces are valid, but no more can
  // be read. After any other error, another call retries the same piece.
  StatusOr<std::vector<Record>> Next();

  // Whether the whole range has been read.
  bool done() const { return done_; }
  // The revision being read; 0 before the first piece, if none was given.
  Revision revision() const { return options_.revision; }

 private:
  // Estimates the number of keys for the next piece.
  void Guess(const RangeResult& piece);

  const Db* const db_;
  Keys keys_;  // the part not yet read
  PiecesOptions options_;
  int64_t limit_;
  bool done_ = false;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_PIECES_H_
