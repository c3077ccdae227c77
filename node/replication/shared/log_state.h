#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/store/store.h"
#include "node/directory/stored_cluster.h"
#include "node/replication/shared/envelope.h"

namespace strata::node {

// A shared log has no elections, so all its entries have this term.
inline constexpr Term kSharedTerm = Term(1);

// The error for a directory that is not a copy of the log it was opened with.
Status WrongLogError(const std::string& why);
// The error until an instance knows whether lost entries have changed data.
Status RewindingError();

// What a store records about the shared log that it copies, in its meta table
// (format.md). It depends on the log alone, so every instance reaches the same
// verdict on each entry. A value; used by one thread.
class LogState {
 public:
  // At most this many writers are remembered.
  static constexpr size_t kMaxWriters = 1024;

  enum class Verdict {
    kApply,
    kVoid,   // an expiry of a lease that is renewed or gone
    kStale,  // a later entry of its writer, or this one, is applied already
  };

  // The state after a first entry, which has sequence 1 of `writer`.
  static LogState Begin(uint64_t writer);
  // Reads the rows of the meta table. NotFound if they have no such state, and
  // WrongLogError if the store was changed by other means than the log.
  static StatusOr<LogState> Load(const TableRows& meta);
  // Replaces all records of a shared log in `meta` by this state, and sets the
  // store's applied index.
  void Save(const TableRows& meta, engine::Batch* batch) const;

  // Decides on the next entry, of `bytes` bytes, and writes the new state to
  // `store`; the caller must end the store's entry. An error changes nothing.
  StatusOr<Verdict> Admit(const Envelope& header, uint64_t bytes,
                          engine::Store* store);
  // The same without the writes. REQUIRES: header.is_quiet()
  StatusOr<Verdict> Preview(const Envelope& header, uint64_t bytes,
                            const engine::Store& store);

  // WrongLogError unless `earlier` was a state of the same log.
  Status CheckFollows(const LogState& earlier) const;

  uint64_t log_id() const { return log_id_; }
  // The last applied entry.
  LogIndex index() const { return index_; }
  uint64_t last_writer() const { return last_writer_; }
  uint64_t last_sequence() const { return writers_.at(last_writer_).last; }
  // The newest snapshot that the log has reported; 0: none.
  LogIndex snapshot_index() const { return snapshot_index_; }
  uint64_t bytes_since_snapshot() const { return log_bytes_ - snapshot_at_; }

 private:
  struct Writer {
    uint64_t highest = 0;  // sequence
    // The sequence and the index of its last entry, and log_bytes_ after it.
    uint64_t last = 0;
    LogIndex index = {};
    uint64_t log_bytes = 0;
  };

  StatusOr<Verdict> Judge(const Envelope& header,
                          const engine::Store& store) const;
  // Returns the writer that it has forgotten, if any.
  std::optional<uint64_t> Advance(const Envelope& header, uint64_t bytes,
                                  Verdict verdict);
  void Record(const Envelope& header, engine::Store* store) const;
  std::string EncodeSummary() const;
  static std::string EncodeWriter(const Writer& writer);

  uint64_t log_id_ = 0;       // the writer of the first entry
  LogIndex restart_index_;    // of the last kRestartLeases
  LogIndex forgotten_index_;  // the last entry of a forgotten writer
  LogIndex snapshot_index_;
  uint64_t snapshot_at_ = 0;  // log_bytes_ when that snapshot was reported
  std::map<uint64_t, Writer> writers_;

  // These follow from writers_.
  LogIndex index_;
  uint64_t last_writer_ = 0;
  uint64_t log_bytes_ = 0;
};

}  // namespace strata::node
