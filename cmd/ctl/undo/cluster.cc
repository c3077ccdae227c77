#include "cmd/ctl/undo/cluster.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "base/check.h"
#include "base/text.h"
#include "base/wire.h"
#include "client/refusals.h"
#include "client/store/codec.h"
#include "client/store/deadlines.h"
#include "client/store/diff.h"
#include "client/store/keep.h"
#include "cmd/ctl/keys/ttl.h"
#include "cmd/ctl/live/inbox.h"
#include "cmd/ctl/live/watch_feed.h"
#include "engine/history_gap.h"
#include "engine/key_value.h"
#include "engine/stamp.h"
#include "strata/db.h"

namespace strata::ctl::undo {
namespace {

constexpr uint64_t kMaxResponseBytes = 32 << 20;
constexpr size_t kMaxQueuedResponses = 16;
constexpr Duration kProgressInterval = std::chrono::milliseconds(100);
// Older releases of etcd report progress while a watch is still behind. They
// catch up every 100 ms, so this many reports in a row leave them time to.
constexpr int kProgressReports = 10;
constexpr int64_t kFingerprintKeys = 128;

enum FingerprintField : uint32_t {
  kPrefixField = 1,
  kFirstKeysField = 2,  // a RangeResponse
};

// Not CallBytes: --max-request-bytes is for writes, and may be very small.
client::ReadCall ReadsOn(client::Channel* channel) {
  return [channel](std::string_view method, std::string request) {
    return channel->CallAndWait(method, std::move(request), {.is_read = true});
  };
}

// A purge changes kept history, which would then seem to be another cluster's.
StatusOr<etcdserverpb::RangeResponse> FirstKeys(Cluster* cluster,
                                                int64_t revision,
                                                const std::string& prefix) {
  etcdserverpb::RangeRequest request =
      Interval::OfPrefix(prefix).Request(revision);
  request.set_keys_only(true);
  request.set_limit(kFingerprintKeys);
  return cluster->RecentRange(request);
}

// The user may not read the keys, or they are too long for one response.
bool IsUnreadable(const Status& status) {
  return status.code() == Code::kPermissionDenied ||
         status.code() == Code::kResourceExhausted;
}

Status HistoriesDiffer(const KeyValue& kv, int64_t revision) {
  return FailedPreconditionError("at revision " + std::to_string(revision) +
                                 " they differ in key " +
                                 QuotedShort(kv.key(), 256));
}

// A key in `live` that was created by `revision` must be in `saved`, if that
// reaches so far. Returns whether there is such a key.
StatusOr<bool> MatchOldKeys(const etcdserverpb::RangeResponse& saved,
                            const etcdserverpb::RangeResponse& live,
                            int64_t revision) {
  bool matched = false;
  for (const KeyValue& kv : live.kvs()) {
    if (kv.create_revision() > revision) continue;
    const auto old = std::ranges::find_if(
        saved.kvs(), [&](const auto& one) { return one.key() >= kv.key(); });
    if (old == saved.kvs().end() && saved.more()) break;
    if (old == saved.kvs().end() || old->key() != kv.key() ||
        old->create_revision() != kv.create_revision() ||
        (kv.mod_revision() <= revision &&
         old->mod_revision() != kv.mod_revision())) {
      return HistoriesDiffer(kv, revision);
    }
    matched = true;
  }
  return matched;
}

}  // namespace

Cluster::Cluster(Context* context) : context_(*context) {
  context_.client.max_answer_bytes =
      std::max(kMaxResponseBytes, 2 * context_.max_request_bytes);
}

StatusOr<etcdserverpb::RangeResponse> Cluster::RecentRange(
    const etcdserverpb::RangeRequest& request) {
  return Call<etcdserverpb::RangeResponse>(context_, "/etcdserverpb.KV/Range",
                                           request, {.is_read = true});
}

StatusOr<etcdserverpb::RangeResponse> Cluster::Range(
    const etcdserverpb::RangeRequest& request) {
  auto recent = RecentRange(request);
  if (recent.status().reason() != Reason::kCompacted) return recent;
  std::string bytes = request.SerializeAsString();
  wire::AppendUint(&bytes, rpc::kUncountedField, 1);
  const auto kept = context_.CallBytes(rpc::kKeptRangeMethod, std::move(bytes),
                                       {.is_read = true});
  if (kept.status().code() == Code::kUnimplemented) return recent;
  RETURN_IF_ERROR(kept.status());
  return ParseResponse<etcdserverpb::RangeResponse>(rpc::kKeptRangeMethod,
                                                    *kept);
}

StatusOr<std::optional<KeyValue>> Cluster::GetListed(const std::string& key,
                                                     int64_t revision) {
  ASSIGN_OR_RETURN(Db* const db, context_.db());
  const auto record = db->Get(key, Revision(revision));
  RETURN_IF_ERROR(AsEtcdctl(record.status()));
  std::optional<KeyValue> kv;
  if (*record)
    CHECK(kv.emplace().ParseFromString(engine::EncodeKeyValue(***record)));
  return kv;
}

StatusOr<std::vector<HistoryGap>> Cluster::Gaps(const Interval& keys,
                                                int64_t revision) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context_.channel());
  const etcdserverpb::RangeRequest range = keys.Request(revision);
  auto list =
      client::ListGaps(ReadsOn(channel), {range.key(), range.range_end()},
                       Revision(revision), /*limit=*/0, /*serializable=*/false);
  if (list.status().code() != Code::kUnimplemented)
    RETURN_IF_ERROR(AsEtcdctl(list.status()));
  if (!list.ok() || list->oldest == Revision())
    return std::vector<HistoryGap>();
  return std::move(list->gaps);
}

StatusOr<etcdserverpb::ResponseHeader> Cluster::Header(const std::string& key) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_count_only(true);
  ASSIGN_OR_RETURN(const auto response, Range(request));
  return response.header();
}

StatusOr<TxnResult> Cluster::Txn(const TxnRequest& request) {
  etcdserverpb::TxnRequest message;
  CHECK(
      message.ParseFromString(client::Encode(request, /*serializable=*/false)));
  ASSIGN_OR_RETURN(const auto response, CallTxn(context_, message));
  return TxnResult{.revision = Revision(response.header().revision()),
                   .succeeded = response.succeeded(),
                   .responses = {}};
}

StatusOr<Deadlines> Cluster::ReadDeadlines(const std::vector<std::string>& keys,
                                           int64_t revision) {
  Deadlines deadlines;
  ASSIGN_OR_RETURN(client::Channel* const channel, context_.channel());
  const std::vector<std::string_view> names(keys.begin(), keys.end());
  auto found =
      client::ReadDeadlines(ReadsOn(channel), names, Revision(revision),
                            /*serializable=*/false);
  if (found.status().reason() == Reason::kCompacted) {  // see GetListed
    ASSIGN_OR_RETURN(const Db* const db, context_.db());
    ASSIGN_OR_RETURN(const ReadView view,
                     db->NewPartialView(Revision(revision)));
    found = view.GetDeadlines(names);
  }
  RETURN_IF_ERROR(AsEtcdctl(found.status()));
  for (size_t i = 0; i < found->size(); ++i) {
    if (const std::optional<Timestamp>& deadline = (*found)[i]) {
      deadlines[keys[i]] = Duration(deadline->time_since_epoch()).count();
    }
  }
  return deadlines;
}

ChangeIterator Cluster::Changes(const Interval& keys, int64_t after,
                                int64_t until) {
  const auto db = context_.db();
  if (!db.ok()) return ChangeIterator(db.status());
  return (*db)->Changes({.begin = keys.begin,
                         .end = keys.end,
                         .after = Revision(after),
                         .until = Revision(until)});
}

DiffIterator Cluster::Diff(const Interval& keys, int64_t from, int64_t to) {
  return client::ServerDiff(
      [this](std::string_view method, std::string request) {
        return context_.CallBytes(method, std::move(request),
                                  {.is_read = true});
      },
      {.begin = keys.begin,
       .end = keys.end,
       .from = Revision(from),
       .to = Revision(to),
       .rewritten = true},
      /*serializable=*/false);
}

StatusOr<int64_t> Cluster::RevisionAt(int64_t time) {
  ASSIGN_OR_RETURN(const Db* const db, context_.db());
  const StatusOr<Revision> found = db->RevisionAt(engine::TimestampOf(time));
  if (!found.ok()) return AsEtcdctl(found.status());
  return found->value();
}

StatusOr<bool> Cluster::HasLease(int64_t id) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  ASSIGN_OR_RETURN(const auto response,
                   Call<etcdserverpb::LeaseTimeToLiveResponse>(
                       context_, "/etcdserverpb.Lease/LeaseTimeToLive", request,
                       {.is_read = true}));
  return response.ttl() >= 0;
}

StatusOr<int64_t> Cluster::VisitEvents(
    const std::vector<std::string>& keys, int64_t from, int64_t until,
    const std::function<void(const mvccpb::Event&)>& visit) {
  using etcdserverpb::WatchResponse;
  ASSIGN_OR_RETURN(client::Channel* const channel, context_.channel());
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
      return FailedPreconditionError("cannot watch the cluster's history: " +
                                     response->cancel_reason());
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

// The change before a key's creation is its deletion, so this skips the rest.
StatusOr<int64_t> Cluster::LastKeptDeletion(const std::string& key,
                                            int64_t until) {
  ASSIGN_OR_RETURN(Db* const db, context_.db());
  for (Revision at(until); at > Revision(1);) {
    const auto last = db->History(key, {.limit = 1, .revision = at});
    if (last.status().reason() == Reason::kCompacted) break;
    RETURN_IF_ERROR(AsEtcdctl(last.status()));
    if (last->empty()) break;
    if (last->front().is_delete) return last->front().kv->mod_revision.value();
    at = last->front().kv->create_revision - 1;
  }
  return int64_t{0};
}

StatusOr<int64_t> Cluster::LastDeletion(const std::string& key, int64_t until) {
  int64_t last = 0;
  const auto visit = [&](const mvccpb::Event& event) {
    const int64_t revision = event.kv().mod_revision();
    if (event.type() == mvccpb::Event::DELETE && revision <= until) {
      last = revision;
    }
  };
  int64_t from = 1;
  while (from <= until) {
    ASSIGN_OR_RETURN(const int64_t oldest,
                     VisitEvents({key}, from, until, visit));
    if (oldest <= from) break;
    from = oldest;
  }
  if (last == 0 && from > 1) {
    ASSIGN_OR_RETURN(last, LastKeptDeletion(key, until));
  }
  if (last != 0) return last;
  const std::string gap = from == 1 ? "" : DescribeGap(key);
  std::string text = "the cluster's history has no deletion of it";
  if (!gap.empty())
    text += ": " + gap + "; pass --archive URL to search the archive";
  return NotFoundError(text);
}

std::string Cluster::DescribeGap(const std::string& key) {
  const StatusOr<Db*> db = context_.db();
  if (!db.ok()) return "";
  const auto gaps = (*db)->Gaps({.begin = key, .end = key + '\0'});
  return gaps.ok() && !gaps->empty() ? errors::NotKept(gaps->front()).hint()
                                     : "";
}

StatusOr<std::string> TakeFingerprint(Cluster* cluster, int64_t revision,
                                      const std::string& any_key) {
  std::string bytes;
  for (const std::string& prefix : {std::string(), any_key}) {
    StatusOr<etcdserverpb::RangeResponse> keys =
        FirstKeys(cluster, revision, prefix);
    if (IsUnreadable(keys.status())) continue;
    RETURN_IF_ERROR(keys.status());
    keys->clear_header();
    wire::AppendBytes(&bytes, kPrefixField, prefix);
    wire::AppendBytes(&bytes, kFirstKeysField, keys->SerializeAsString());
    break;
  }
  return bytes;
}

StatusOr<bool> MatchFingerprint(const std::string& fingerprint,
                                Cluster* cluster, int64_t revision) {
  if (fingerprint.empty()) return false;
  std::string prefix;
  etcdserverpb::RangeResponse saved;
  wire::Reader reader(fingerprint);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kPrefixField) prefix = field.bytes;
    if (field.number == kFirstKeysField &&
        !saved.ParseFromString(std::string(field.bytes))) {
      return false;
    }
  }
  StatusOr<etcdserverpb::RangeResponse> live =
      FirstKeys(cluster, revision, prefix);
  const bool compacted = live.status().reason() == Reason::kCompacted;
  if (compacted) live = FirstKeys(cluster, /*revision=*/0, prefix);
  if (IsUnreadable(live.status())) return false;
  RETURN_IF_ERROR(live.status());
  ASSIGN_OR_RETURN(const bool matched, MatchOldKeys(saved, *live, revision));
  if (compacted) return matched;
  RETURN_IF_ERROR(MatchOldKeys(*live, saved, revision).status());
  return true;
}

}  // namespace strata::ctl::undo
