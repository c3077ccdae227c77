#include "cmd/ctl/cluster/health.h"

#include <chrono>
#include <utility>

#include "base/cli/numbers.h"
#include "base/text.h"
#include "cmd/ctl/live/inbox.h"

namespace strata::ctl {
namespace {

using std::chrono::steady_clock;

// Describes the alarms of a member that can still read; empty if there are
// none.
std::string AlarmsText(const StatusOr<std::string>& bytes) {
  etcdserverpb::AlarmResponse answer;
  if (!bytes.ok() || !answer.ParseFromString(*bytes)) {
    return "Unable to fetch the alarm list";
  }
  if (answer.alarms().empty()) return "";
  std::string text = "Active Alarm(s): ";
  for (const auto& one : answer.alarms()) {
    const bool known = one.alarm() == etcdserverpb::NOSPACE ||
                       one.alarm() == etcdserverpb::CORRUPT;
    text += known ? etcdserverpb::AlarmType_Name(one.alarm()) : "UNKNOWN";
    text += ' ';
  }
  return text;
}

// The health check of one endpoint. Lives until it has reported its result.
class Checkup {
 public:
  struct Finding {
    size_t index;
    EndpointHealth health;
  };

  Checkup(client::Channel* channel, size_t index, const std::string& endpoint,
          Duration timeout, bool ask_alarms, Inbox<Finding>* findings)
      : channel_(channel),
        deadline_(steady_clock::now() + timeout),
        ask_alarms_(ask_alarms),
        findings_(findings),
        finding_{.index = index, .health = {.endpoint = endpoint}} {}

  void Start() {
    // Any key will do.
    etcdserverpb::RangeRequest request;
    request.set_key("health");
    const auto start = steady_clock::now();
    channel_->Call(
        "/etcdserverpb.KV/Range", request.SerializeAsString(),
        NextCallSettings(), [this, start](const StatusOr<std::string>& answer) {
          finding_.health.took = DurationText(steady_clock::now() - start);
          OnRead(answer.status());
        });
  }

 private:
  client::CallSettings NextCallSettings() const {
    // 0 would be no timeout at all.
    const Duration left =
        std::max<Duration>(deadline_ - steady_clock::now(), Duration(1));
    // Both calls of the health check are safe to retry. They only read,
    // although other requests of the method Alarm write.
    return {
        .timeout = left, .retry = true, .endpoint = finding_.health.endpoint};
  }

  void OnRead(const Status& status) {
    // A permission error still shows that reads work.
    if (!status.ok() && status.reason() != Reason::kPermissionDenied) {
      return Finish(AsEtcdctl(status).message());
    }
    if (!ask_alarms_) return Finish("");
    channel_->Call("/etcdserverpb.Maintenance/Alarm",
                   etcdserverpb::AlarmRequest().SerializeAsString(),
                   NextCallSettings(),
                   [this](const StatusOr<std::string>& answer) {
                     Finish(AlarmsText(answer));
                   });
  }

  void Finish(const std::string& error) {
    finding_.health.health = error.empty();
    finding_.health.error = error;
    findings_->Push(std::move(finding_));
  }

  client::Channel* const channel_;
  const steady_clock::time_point deadline_;
  const bool ask_alarms_;
  Inbox<Finding>* const findings_;
  Finding finding_;
};

}  // namespace

StatusOr<std::vector<EndpointHealth>> CheckHealth(
    Context& context, const std::vector<std::string>& endpoints) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  const bool ask_alarms = context.output->options().release >= Release::k3_5;
  Inbox<Checkup::Finding> findings(endpoints.size() + 1);
  std::vector<std::unique_ptr<Checkup>> checkups;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    checkups.push_back(std::make_unique<Checkup>(channel, i, endpoints[i],
                                                 context.client.call_timeout,
                                                 ask_alarms, &findings));
    checkups.back()->Start();
  }
  std::vector<EndpointHealth> all(endpoints.size());
  for (size_t i = 0; i < endpoints.size(); ++i) {
    Checkup::Finding finding = findings.Pop();
    all[finding.index] = std::move(finding.health);
  }
  return all;
}

}  // namespace strata::ctl
