#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "node/proto/rpc.pb.h"

// stratactl's output. For the same response it prints the same bytes as etcdctl
// in each format, so that scripts keep working.
//
//   auto output = Output::New({.format = Format::kJson, .out = &std::cout});
//   RETURN_IF_ERROR(output->Get(answer));
namespace strata::ctl {

// etcdctl's --write-out, and one more.
enum class OutputFormat {
  kSimple,
  kJson,  // bytes are base64, 64-bit ids are numbers
  kFields,
  kTable,     // only for lists of members and endpoints
  kProtobuf,  // the server's bytes
  // JSON for people and jq, one object per line: text is unchanged, other bytes
  // are {"base64": "..."}, and IDs are strings, so that no reader rounds them.
  kPlain,
};

// Parses a name such as "json"; nullopt if it is unknown.
std::optional<OutputFormat> ParseFormat(std::string_view name);

// The etcdctl release whose output is reproduced, where releases differ.
enum class Release { k3_4, k3_5, k3_6, k3_7 };

// Parses "3.5" or "v3.5.16"; nullopt for an unknown release.
std::optional<Release> ParseRelease(std::string_view name);

struct OutputOptions {
  OutputFormat format = OutputFormat::kSimple;
  // --hex: keys and values as "\x66\x6f", and ids in hexadecimal where that
  // release has them so.
  bool hex = false;
  Release release = Release::k3_7;
  // Both are borrowed. Some releases print to `err` what others print to `out`.
  std::ostream* out = nullptr;
  std::ostream* err = nullptr;
};

// The result of an endpoint's health check.
struct EndpointHealth {
  std::string endpoint;
  bool health = false;
  std::string took = {};   // "1.234567ms"; empty: there was no connection
  std::string error = {};  // empty: none
};

struct EndpointStatus {
  std::string endpoint;
  etcdserverpb::StatusResponse status;
};

struct EndpointHashKv {
  std::string endpoint;
  etcdserverpb::HashKVResponse hash;
};

// Prints responses. A format overrides Any, and the methods of the responses
// that it prints differently. Each returns OK or, if the format does not
// support the response, a Status with etcdctl's text ("table not supported as
// output format"); refused() is then true, and the program exits with status 4.
// Used by one thread.
class Output {
 public:
  static std::unique_ptr<Output> New(const OutputOptions& options);
  virtual ~Output() = default;
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  const OutputOptions& options() const { return options_; }
  bool refused() const { return refused_; }

  // A line that etcdctl prints whatever the format ("compacted revision 5"),
  // without its newline. Plain prints it as {"message": "..."}.
  virtual void Say(std::string_view line);

  // get --print-value-only. REQUIRES: the format is simple.
  virtual void PrintValuesOnly();

  // For a response that only confirms a change. The simple format prints
  // `sentence` instead of it.
  virtual Status Confirm(std::string_view /*sentence*/,
                         const google::protobuf::Message& answer) {
    return Any(answer);
  }

  // Keys. Elections and locks are printed with Get too.
  virtual Status Get(const etcdserverpb::RangeResponse& answer) {
    return Any(answer);
  }
  virtual Status Put(const etcdserverpb::PutResponse& answer) {
    return Any(answer);
  }
  virtual Status Delete(const etcdserverpb::DeleteRangeResponse& answer) {
    return Any(answer);
  }
  virtual Status Txn(const etcdserverpb::TxnResponse& answer) {
    return Any(answer);
  }
  virtual Status Watch(const etcdserverpb::WatchResponse& answer) {
    return Any(answer);
  }

  // Leases.
  virtual Status Grant(const etcdserverpb::LeaseGrantResponse& answer) {
    return Any(answer);
  }
  virtual Status Revoke(int64_t /*lease*/,
                        const etcdserverpb::LeaseRevokeResponse& answer) {
    return Any(answer);
  }
  virtual Status KeepAlive(const etcdserverpb::LeaseKeepAliveResponse& answer) {
    return Any(answer);
  }
  // `keys`: they were requested.
  virtual Status TimeToLive(const etcdserverpb::LeaseTimeToLiveResponse& answer,
                            bool /*keys*/) {
    return Any(answer);
  }
  virtual Status Leases(const etcdserverpb::LeaseLeasesResponse& answer) {
    return Any(answer);
  }

  // Members.
  virtual Status MemberAdd(const etcdserverpb::MemberAddResponse& answer) {
    return Any(answer);
  }
  virtual Status MemberRemove(
      uint64_t /*member*/, const etcdserverpb::MemberRemoveResponse& answer) {
    return Any(answer);
  }
  virtual Status MemberUpdate(
      uint64_t /*member*/, const etcdserverpb::MemberUpdateResponse& answer) {
    return Any(answer);
  }
  virtual Status MemberPromote(
      uint64_t /*member*/, const etcdserverpb::MemberPromoteResponse& answer) {
    return Any(answer);
  }
  virtual Status MemberList(const etcdserverpb::MemberListResponse& answer) {
    return Any(answer);
  }
  virtual Status MoveLeader(uint64_t /*leader*/, uint64_t /*target*/,
                            const etcdserverpb::MoveLeaderResponse& answer) {
    return Any(answer);
  }

  // Maintenance.
  virtual Status Health(const std::vector<EndpointHealth>& /*endpoints*/) {
    return Refuse();
  }
  virtual Status Statuses(const std::vector<EndpointStatus>& /*endpoints*/) {
    return Refuse();
  }
  virtual Status HashKv(const std::vector<EndpointHashKv>& /*endpoints*/) {
    return Refuse();
  }
  virtual Status Alarm(const etcdserverpb::AlarmResponse& answer) {
    return Any(answer);
  }

  // Users and roles.
  virtual Status AuthStatus(const etcdserverpb::AuthStatusResponse& answer) {
    return Any(answer);
  }
  virtual Status RoleGet(std::string_view /*role*/,
                         const etcdserverpb::AuthRoleGetResponse& answer) {
    return Any(answer);
  }
  virtual Status RoleList(const etcdserverpb::AuthRoleListResponse& answer) {
    return Any(answer);
  }
  // `range_end` as it was sent: empty for one key, "\0" for an open end.
  virtual Status RoleRevokePermission(
      std::string_view /*role*/, std::string_view /*key*/,
      std::string_view /*range_end*/,
      const etcdserverpb::AuthRoleRevokePermissionResponse& answer) {
    return Any(answer);
  }
  virtual Status UserGet(std::string_view /*user*/,
                         const etcdserverpb::AuthUserGetResponse& answer) {
    return Any(answer);
  }
  virtual Status UserList(const etcdserverpb::AuthUserListResponse& answer) {
    return Any(answer);
  }

 protected:
  explicit Output(const OutputOptions& options);

  // Prints a response as a message with fields.
  virtual Status Any(const google::protobuf::Message& /*answer*/) {
    return Refuse();
  }

  std::ostream& out() { return *options_.out; }
  std::ostream& err() { return *options_.err; }
  bool Since(Release release) const { return options_.release >= release; }
  // "fields not supported as output format"
  Status Refuse();
  Status Refuse(std::string words);

 private:
  const OutputOptions options_;
  bool refused_ = false;
};

}  // namespace strata::ctl
