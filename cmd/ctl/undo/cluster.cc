#include "cmd/ctl/undo/cluster.h"

#include <algorithm>
#include <chrono>

#include "base/format.h"
#include "cmd/ctl/live/inbox.h"
#include "cmd/ctl/live/watch_feed.h"
#include "engine/history/history_gap.h"

namespace strata::ctl::undo {
namespace {

constexpr uint64_t kMaxResponseBytes = 32 << 20;
constexpr size_t kMaxQueuedResponses = 16;
constexpr Duration kProgressInterval = std::chrono::milliseconds(100);
// Older releases of etcd report progress while a watch is still behind. They
// catch up every 100 ms, so this many reports in a row leave them time to.
constexpr int kProgressReports = 10;

}  // namespace

StatusOr<Cluster> Cluster::Connect(Context* context) {
  context->client.max_answer_bytes =
      std::max(kMaxResponseBytes, 2 * context->max_request_bytes);
  ASSIGN_OR_RETURN(Db* const db, context->db());
  return Cluster(context, db);
}

StatusOr<etcdserverpb::ResponseHeader> Cluster::Header(const std::string& key) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_count_only(true);
  ASSIGN_OR_RETURN(const auto response,
                   Call<etcdserverpb::RangeResponse>(
                       *context_, "/etcdserverpb.KV/Range", request));
  return response.header();
}

// A proxy, also etcd's, lists itself in place of the members, without an ID.
bool Cluster::IsProxy() {
  const auto list = Call<etcdserverpb::MemberListResponse>(
      *context_, "/etcdserverpb.Cluster/MemberList",
      etcdserverpb::MemberListRequest());
  return list.ok() && (list->members().empty() || list->members(0).id() == 0);
}

StatusOr<int64_t> Cluster::VisitEvents(
    const std::vector<std::string>& keys, int64_t from, int64_t until,
    const std::function<void(const mvccpb::Event&)>& visit) {
  using etcdserverpb::WatchResponse;
  ASSIGN_OR_RETURN(client::Channel* const channel, context_->channel());
  Inbox<WatchResponse> inbox(kMaxQueuedResponses);
  WatchFeed feed(channel);
  inbox.set_on_room([&feed] { feed.ReadMore(); });
  for (const std::string& key : keys) {
    etcdserverpb::WatchCreateRequest request;
    request.set_key(key);
    request.set_start_revision(from);
    feed.Add(request, [&inbox](const WatchResponse& response) {
      return inbox.Push(response);
    });
  }
  Duration silence{};
  for (size_t reports = 0; reports < kProgressReports * keys.size();) {
    const auto response = inbox.PopWithin(kProgressInterval);
    if (!response.has_value()) {
      silence += kProgressInterval;
      if (silence > 4 * call_timeout()) {
        return Status(Code::kDeadlineExceeded,
                      "timed out reading the cluster's history; raise "
                      "--command-timeout");
      }
      feed.RequestProgress();
      continue;
    }
    if (response->compact_revision() != 0) return response->compact_revision();
    if (response->canceled()) {
      return FailedPreconditionError(Format(
          "cannot watch the cluster's history: {}", response->cancel_reason()));
    }
    for (const mvccpb::Event& event : response->events()) visit(event);
    if (response->events().empty() && response->header().revision() < until) {
      continue;
    }
    silence = {};
    reports += response->events().empty() ? 1 : 0;
  }
  return int64_t{0};
}

StatusOr<Revision> Cluster::LastDeletion(const std::string& key,
                                         Revision until) {
  Revision last;
  const auto visit = [&](const mvccpb::Event& event) {
    const Revision revision(event.kv().mod_revision());
    if (event.type() == mvccpb::Event::DELETE && revision <= until)
      last = revision;
  };
  for (int64_t from = 1; from <= until.value();) {
    ASSIGN_OR_RETURN(const int64_t oldest,
                     VisitEvents({key}, from, until.value(), visit));
    if (oldest <= from) break;
    from = oldest;
  }
  return last;
}

StatusOr<bool> Cluster::FindWritten(const std::vector<std::string>& keys,
                                    int64_t after,
                                    std::set<std::string>* written) {
  ASSIGN_OR_RETURN(const auto now, Header(keys.front()));
  if (now.revision() <= after) return true;
  const auto add = [written](const mvccpb::Event& event) {
    written->insert(event.kv().key());
  };
  ASSIGN_OR_RETURN(const int64_t compacted,
                   VisitEvents(keys, after + 1, now.revision(), add));
  return compacted == 0;
}

std::string DescribeGap(const Db& db, const std::string& key) {
  const auto gaps = db.Gaps({.begin = key, .end = key + '\0'});
  return gaps.ok() && !gaps->empty() ? errors::NotKept(gaps->front()).hint()
                                     : "";
}

}  // namespace strata::ctl::undo
