#include "extras/proxy/confinement.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <sstream>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "extras/proxy/cluster/call_settings.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/method_table.h"

namespace strata::proxy {
namespace {

Status Outside(const std::string& what) {
  return {Code::kPermissionDenied,
          Format("{} reaches outside of this proxy's --namespace; connect to a "
                 "member instead",
                 what)};
}

// A call of a client, and what a check needs to judge it.
struct Attempt {
  client::Channel* cluster = nullptr;
  std::string prefix = {};
  std::string path = {};
  std::string request = {};
  client::CallSettings settings = {};
};

using Verdict = std::function<void(const Status&)>;
using CheckAttempt = void (*)(const Attempt& attempt, const Verdict& done);

void RefuseAttempt(const Attempt& attempt, const Verdict& done) {
  done(Outside(attempt.path.substr(attempt.path.rfind('/') + 1)));
}

void CheckAlarm(const Attempt& attempt, const Verdict& done) {
  etcdserverpb::AlarmRequest request;
  const bool lists = request.ParseFromString(attempt.request) &&
                     request.action() == etcdserverpb::AlarmRequest::GET;
  done(lists ? Status::Ok() : Outside("a change of the alarms"));
}

void CheckRevoke(const Attempt& attempt, const Verdict& done) {
  etcdserverpb::LeaseRevokeRequest revoke;
  if (!revoke.ParseFromString(attempt.request)) {
    return RefuseAttempt(attempt, done);
  }
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(revoke.id());
  request.set_keys(true);
  attempt.cluster->Call(
      "/etcdserverpb.Lease/LeaseTimeToLive", request.SerializeAsString(),
      attempt.settings,
      [prefix = attempt.prefix, done](const StatusOr<std::string>& answer) {
        // A user may be allowed to write keys that it may not read. The member
        // then checks the revocation against that user's permissions.
        if (answer.status().code() == Code::kPermissionDenied) {
          return done(Status::Ok());
        }
        if (!answer.ok()) return done(answer.status());
        etcdserverpb::LeaseTimeToLiveResponse lease;
        const bool inside =
            lease.ParseFromString(*answer) &&
            std::ranges::all_of(lease.keys(), [&](const std::string& key) {
              return key.starts_with(prefix);
            });
        done(inside ? Status::Ok() : Outside("this lease"));
      });
}

void CheckCompact(const Attempt& attempt, const Verdict& done) {
  etcdserverpb::CompactionRequest compaction;
  if (!compaction.ParseFromString(attempt.request)) {
    return RefuseAttempt(attempt, done);
  }
  etcdserverpb::RangeRequest request;
  request.set_key(attempt.prefix + "compact_rev_key");
  attempt.cluster->Call(
      "/etcdserverpb.KV/Range", request.SerializeAsString(), attempt.settings,
      [revision = std::to_string(compaction.revision()),
       done](const StatusOr<std::string>& answer) {
        if (!answer.ok()) return done(answer.status());
        etcdserverpb::RangeResponse found;
        const bool announced = found.ParseFromString(*answer) &&
                               found.kvs_size() == 1 &&
                               found.kvs(0).value() == revision;
        done(announced ? Status::Ok() : Outside("a compaction"));
      });
}

// Null if the method needs no check.
CheckAttempt CheckOf(std::string_view path) {
  if (path == "/etcdserverpb.KV/Compact") return CheckCompact;
  if (path == "/etcdserverpb.Lease/LeaseRevoke") return CheckRevoke;
  if (path == "/etcdserverpb.Maintenance/Alarm") return CheckAlarm;
  return rpc::DescribeMethod(path).Has(rpc::kConfined) ? nullptr
                                                       : RefuseAttempt;
}

// A unary call that is forwarded only if it passes its check.
class CheckedCall : public rpc::StreamHandler {
 public:
  CheckedCall(Attempt attempt, CheckAttempt check,
              std::shared_ptr<rpc::StreamSink> sink)
      : attempt_(std::move(attempt)), check_(check), sink_(std::move(sink)) {}

  bool OnMessage(std::string_view bytes) override {
    called_ = true;
    attempt_.request = bytes;
    attempt_.settings = SettingsOf(*sink_);
    check_(attempt_, [call = attempt_, sink = sink_](const Status& verdict) {
      if (!verdict.ok()) return sink->Finish(verdict);
      call.cluster->Call(call.path, call.request, call.settings,
                         [sink](StatusOr<std::string> answer) {
                           if (answer.ok())
                             sink->Write(rpc::StreamMessage(*answer));
                           sink->Finish(answer.status());
                         });
    });
    return false;
  }
  void OnWritable() override {}
  void OnReadsDone() override {
    if (!called_) sink_->Finish(InternalError("the call has no request"));
  }
  void OnDone() override {}

 private:
  Attempt attempt_;
  const CheckAttempt check_;
  const std::shared_ptr<rpc::StreamSink> sink_;
  bool called_ = false;
};

}  // namespace

void ConfineMethods(client::Channel* cluster, const std::string& prefix,
                    std::vector<rpc::StreamMethod>* methods) {
  for (rpc::StreamMethod& method : *methods) {
    const CheckAttempt check = CheckOf(method.path);
    if (check == nullptr) continue;
    const Attempt attempt = {
        .cluster = cluster, .prefix = prefix, .path = method.path};
    method.open = [attempt, check](std::shared_ptr<rpc::StreamSink> sink) {
      return std::make_shared<CheckedCall>(attempt, check, std::move(sink));
    };
  }
}

std::string ConfineMetrics(const std::string& text) {
  std::string confined;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.contains("prefix=\"") || line.contains("caller=\"")) continue;
    confined += line + "\n";
  }
  return confined;
}

}  // namespace strata::proxy
