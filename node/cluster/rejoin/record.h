#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "node/cluster/rejoin/protocol.h"

namespace strata::node::rejoin {

// This directory's progress in joining a cluster.
struct Record {
  enum class Phase {
    kNone,     // there is no record
    kEmpty,    // has never held data
    kDamaged,  // the old files are still in place
    kChosen,   // has an id, under which it has not yet sent any message
    kStarted,
  };

  Phase phase = Phase::kNone;
  // A random number that stands for one attempt to get an id. It is erased
  // before the id is first used, so it cannot lead to that id again.
  uint64_t nonce = 0;
  // The nonces of all listed members at a moment when all of them were empty.
  // Each of those may take the id that --initial-cluster gives it.
  std::vector<uint64_t> founders = {};
  // As it was then. All founders must begin their logs with the same members.
  std::string initial_cluster = {};
  // The other members of the cluster that this member has applied to.
  std::vector<Urls> peers = {};
  Urls own_urls = {};    // empty: those of the flags
  bool learner = false;  // see Application::learner
  std::string damage = {};
  // The leader has agreed to replace the damaged member, so the removal of its
  // id is not attributed to an operator.
  bool agreed = false;
  // The log lacks entries that the member acknowledged: it must not vote again.
  bool forgetful = false;
  // The files are intact, but the cluster was recovered without this member.
  bool superseded = false;
  // Its hash differed from the majority's, and the alarm may still be raised.
  bool diverged = false;
  // From kChosen until the member has caught up. A founder's has no members.
  Admission admission = {};
  uint64_t set_aside = 0;    // the set that old files are moving to; 0: none
  std::string wal_dir = {};  // as of the last start
  // The log with which this member has recovered the cluster, unless the
  // operator gave up any later commits.
  std::optional<LogSummary> recovered_log = {};

  bool joining() const { return !admission.cluster.members.empty(); }
};

// The file that holds the Record: one line of JSON, and one with its CRC-32C in
// hexadecimal. Used by one thread.
class RecordFile {
 public:
  RecordFile(Env* env, std::string path) : env_(env), path_(std::move(path)) {}

  // A damaged file counts as missing, which at worst causes another rejoin.
  Status Load(Logger* logger);
  // Atomic and durable. After an error, get() is unchanged.
  Status Save(const Record& record);

  const Record& get() const { return record_; }
  const std::string& path() const { return path_; }

 private:
  Env* const env_;
  const std::string path_;
  Record record_;
};

// The operator's commands that this directory has executed, so that each acts
// once. Unlike the Record, it outlasts a rejoin and needs no --auto-rejoin.
struct Orders {
  bool force_flag_used = false;  // the last start had --force-new-cluster
  std::vector<std::string> recovery_ids = {};  // used ones, the oldest first
  // The peers that were listed when this member was recovered or restored as a
  // cluster of one. Each may join it once without a peer certificate.
  std::vector<snapshot::MemberRecord> invited = {};

  bool operator==(const Orders&) const = default;
};

// DATA_DIR/member/recovery, in the format of a RecordFile. A missing file means
// no orders, and a damaged one is FailedPrecondition.
StatusOr<Orders> ReadOrders(Env* env, const std::string& data_dir);
Status WriteOrders(Env* env, const std::string& data_dir, const Orders& orders);

}  // namespace strata::node::rejoin
