#include "cmd/daemon/flags/ignored_flags.h"

#include <string_view>
#include <utility>

#include "base/cli/numbers.h"
#include "base/format.h"

namespace strata::daemon {
namespace {

// How to react to a value other than etcd's default.
enum class Say { kNothing, kWarning, kRefusal };

struct IdleFlag {
  std::string_view name;
  std::string_view usual;  // etcd's default
  Say say;
  std::string_view why;  // why the flag has no effect
  bool is_switch = false;
};

constexpr std::string_view kNoTraces = "tracing is not supported";
constexpr std::string_view kNoV2 = "the v2 API and its proxy are not supported";
constexpr std::string_view kNoProxy =
    "the v2 proxy is not supported; use 'stratad grpc-proxy start' or 'stratad "
    "gateway start'";
constexpr std::string_view kNoV2Discovery =
    "v2 discovery is not supported; use --discovery-token and "
    "--discovery-endpoints";
constexpr std::string_view kOwnPace = "compaction is paced automatically";
constexpr std::string_view kSilence = "the timeout is always 5s";
constexpr std::string_view kNoSan =
    "a client's address is never checked against its certificate";
constexpr std::string_view kNoOld = "only etcd 3.4 has this flag";

constexpr IdleFlag kFlags[] = {
    {"socket-reuse-address", "false", Say::kNothing,
     "SO_REUSEADDR is always set", true},
    {"raft-read-timeout", "5s", Say::kWarning, kSilence},
    {"raft-write-timeout", "5s", Say::kWarning, kSilence},
    {"compaction-batch-limit", "1000", Say::kNothing, kOwnPace},
    {"experimental-compaction-batch-limit", "1000", Say::kNothing, kOwnPace},
    {"compaction-sleep-interval", "10ms", Say::kNothing, kOwnPace},
    {"experimental-compaction-sleep-interval", "10ms", Say::kNothing, kOwnPace},
    {"experimental-txn-mode-write-with-shared-buffer", "true", Say::kNothing,
     "reads never wait for writes", true},
    {"experimental-stop-grpc-service-on-defrag", "false", Say::kNothing,
     "defragmentation does not block requests", true},
    // The key of client-transport-security in a configuration file.
    {"skip-client-san-verification", "false", Say::kNothing, kNoSan, true},
    {"enable-pprof", "false", Say::kWarning, "/debug/pprof is not served",
     true},
    {"enable-distributed-tracing", "false", Say::kWarning, kNoTraces, true},
    {"experimental-enable-distributed-tracing", "false", Say::kWarning,
     kNoTraces, true},
    {"distributed-tracing-address", "localhost:4317", Say::kNothing, kNoTraces},
    {"experimental-distributed-tracing-address", "localhost:4317",
     Say::kNothing, kNoTraces},
    {"distributed-tracing-service-name", "etcd", Say::kNothing, kNoTraces},
    {"experimental-distributed-tracing-service-name", "etcd", Say::kNothing,
     kNoTraces},
    {"distributed-tracing-instance-id", "", Say::kNothing, kNoTraces},
    {"experimental-distributed-tracing-instance-id", "", Say::kNothing,
     kNoTraces},
    {"distributed-tracing-sampling-rate", "0", Say::kNothing, kNoTraces},
    {"experimental-distributed-tracing-sampling-rate", "0", Say::kNothing,
     kNoTraces},
    {"discovery", "", Say::kRefusal, kNoV2Discovery},
    {"discovery-fallback", "proxy", Say::kNothing, kNoV2Discovery},
    {"discovery-proxy", "", Say::kNothing, kNoV2Discovery},
    {"enable-v2", "false", Say::kWarning, kNoV2, true},
    {"experimental-enable-v2v3", "", Say::kWarning, kNoV2},
    {"v2-deprecation", "", Say::kNothing, kNoV2},
    {"proxy", "off", Say::kRefusal, kNoProxy},
    {"proxy-failure-wait", "5000", Say::kNothing, kNoV2},
    {"proxy-refresh-interval", "30000", Say::kNothing, kNoV2},
    {"proxy-dial-timeout", "1000", Say::kNothing, kNoV2},
    {"proxy-write-timeout", "5000", Say::kNothing, kNoV2},
    {"proxy-read-timeout", "0", Say::kNothing, kNoV2},
    {"log-package-levels", "", Say::kNothing, kNoOld},
    {"next-cluster-version-compatible", "false", Say::kNothing,
     "a 3.5 data directory is always opened at level 3.5", true},
};

// Flags from before 3.4, which etcd still accepts with any value or none.
constexpr std::string_view kRetired[] = {"cluster-active-size",
                                         "cluster-remove-delay",
                                         "cluster-sync-interval",
                                         "config",
                                         "force",
                                         "max-result-buffer",
                                         "max-retry-attempts",
                                         "peer-heartbeat-interval",
                                         "peer-election-timeout",
                                         "retry-interval",
                                         "snapshot",
                                         "v",
                                         "vv",
                                         "test.coverprofile",
                                         "test.outputdir"};

Status Take(const IdleFlag& flag, const std::string& value,
            std::vector<std::string>* warnings) {
  bool usual = value == flag.usual;
  if (flag.is_switch) {
    // "true" and "1" are one value of a switch.
    ASSIGN_OR_RETURN(const bool on, line::ParseBool(value));
    usual = on == (flag.usual == "true");
  }
  if (flag.say == Say::kNothing || usual) return Status::Ok();
  if (flag.say == Say::kRefusal) {
    return InvalidArgumentError(std::string(flag.why));
  }
  warnings->push_back(
      Format("--{}={} has no effect: {}", flag.name, value, flag.why));
  return Status::Ok();
}

}  // namespace

void AddIgnoredFlags(std::vector<std::string>* warnings, line::Flags* flags) {
  flags->Group("Ignored flags, accepted for etcd compatibility");
  for (const IdleFlag& flag : kFlags) {
    const auto set = [&flag, warnings](const std::string& value) {
      return Take(flag, value, warnings);
    };
    flags->AddCustom(std::string(flag.name), std::string(flag.usual),
                     std::string(flag.why) + ".", set,
                     flag.is_switch ? line::Kind::kSwitch : line::Kind::kOther);
  }
  for (const std::string_view name : kRetired) {
    const auto set = [warnings, name](const std::string&) {
      // The file may have the member's TLS settings.
      if (name == "config") return InvalidArgumentError("use --config-file");
      warnings->push_back(Format("--{} has no effect, as in etcd", name));
      return Status::Ok();
    };
    flags->AddCustom(std::string(name), "", "", set, line::Kind::kSwitch)
        ->hidden = true;
  }
}

}  // namespace strata::daemon
