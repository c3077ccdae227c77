#include "extras/proxy/endpoint_sync.h"

#include <vector>

#include "base/strings.h"
#include "node/proto/rpc.pb.h"
#include "rpc/channel/refusals.h"

namespace strata::proxy {

EndpointSync::EndpointSync(client::Channel* channel, Duration interval,
                           Logger* logger)
    : channel_(channel), interval_(interval), logger_(logger) {
  AskLater();
}

EndpointSync::~EndpointSync() {
  lifetime_.End();
  channel_->loop()->Cancel(timer_);
}

void EndpointSync::AskLater() {
  timer_ =
      channel_->loop()->After(interval_, lifetime_.Guard([this] { Ask(); }));
}

void EndpointSync::Ask() {
  channel_->Call("/etcdserverpb.Cluster/MemberList", "", {},
                 lifetime_.Guard([this](const StatusOr<std::string>& answer) {
                   if (const Status taken = Take(answer); !taken.ok()) {
                     logger_->Warn(
                         "cannot sync the endpoints; keeping the current ones",
                         {{"error", taken}});
                   }
                   AskLater();
                 }));
}

Status EndpointSync::Take(const StatusOr<std::string>& answer) {
  if (client::IsTokenRefusal(answer.status())) {
    return answer.status().WithContext(
        "listing members requires authentication; set "
        "--endpoints-auto-sync-user");
  }
  if (!answer.ok()) return answer.status();
  etcdserverpb::MemberListResponse list;
  if (!list.ParseFromString(*answer)) {
    return InternalError("cannot decode the member's MemberListResponse");
  }
  std::vector<std::string> urls;
  for (const etcdserverpb::Member& member : list.members()) {
    if (member.islearner()) continue;
    urls.insert(urls.end(), member.clienturls().begin(),
                member.clienturls().end());
  }
  if (urls.empty()) return NotFoundError("no member has a client URL");
  if (urls == channel_->endpoints()) return Status::Ok();
  logger_->Info("synced the endpoints", {{"endpoints", Join(urls, ",")}});
  return channel_->SetEndpoints(urls);
}

}  // namespace strata::proxy
