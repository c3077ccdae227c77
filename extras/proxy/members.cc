#include "extras/proxy/members.h"

#include <chrono>
#include <utility>

#include "base/json/fields.h"
#include "base/json/writer.h"
#include "extras/proxy/cluster/call_settings.h"
#include "node/proto/rpc.pb.h"
#include "rpc/locks/long_call.h"

namespace strata::proxy {
namespace {

using etcdserverpb::MemberListResponse;

constexpr Duration kRetryPause = std::chrono::seconds(1);

void AddMember(const std::string& name, const std::string& address,
               MemberListResponse* list) {
  etcdserverpb::Member* const member = list->add_members();
  member->set_name(name);
  member->add_clienturls(address);
}

// Skips a malformed value.
void AddRegistered(const std::string& value, MemberListResponse* list) {
  const JsonFields update(value);
  const auto address = update.String("Addr");
  if (!address) return;
  const JsonFields about(update.String("Metadata").value_or(""));
  AddMember(about.String("name").value_or(""), *address, list);
}

std::string RegisteredRequest(const std::string& prefix) {
  etcdserverpb::RangeRequest request;
  request.set_key(prefix + "/");
  request.set_range_end(prefix + "0");  // the byte after "/"
  request.set_serializable(true);
  return request.SerializeAsString();
}

std::string ListOf(const StatusOr<std::string>& registered,
                   const AdvertiseOptions& options) {
  MemberListResponse list;
  etcdserverpb::RangeResponse range;
  if (registered.ok() && range.ParseFromString(*registered)) {
    for (const auto& kv : range.kvs()) AddRegistered(kv.value(), &list);
  }
  if (list.members().empty()) {
    AddMember(options.host_name, options.address, &list);
  }
  return list.SerializeAsString();
}

}  // namespace

rpc::StreamMethod MemberListMethod(client::Channel* channel,
                                   const AdvertiseOptions& options) {
  return rpc::MakeLongCall<etcdserverpb::MemberListRequest>(
      "/etcdserverpb.Cluster/MemberList",
      [channel, options](const node::Credentials& credentials,
                         const etcdserverpb::MemberListRequest&,
                         rpc::Reply reply) {
        if (options.prefix.empty()) {
          reply(ListOf(NotFoundError("no prefix"), options));
          return nullptr;
        }
        client::CallSettings settings = SettingsFor(credentials.token);
        channel->Call("/etcdserverpb.KV/Range",
                      RegisteredRequest(options.prefix), settings,
                      [options, reply = std::move(reply)](
                          const StatusOr<std::string>& registered) {
                        reply(ListOf(registered, options));
                      });
        return nullptr;
      });
}

Registration::Registration(client::Channel* channel, AdvertiseOptions options,
                           Logger* logger)
    : channel_(channel), options_(std::move(options)), logger_(logger) {
  Begin();
}

Registration::~Registration() {
  lifetime_.End();
  channel_->loop()->Cancel(timer_);
}

void Registration::Begin() {
  lease_ = 0;
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(options_.ttl_seconds);
  channel_->Call("/etcdserverpb.Lease/LeaseGrant", request.SerializeAsString(),
                 SettingsFor(""),
                 lifetime_.Guard([this](const StatusOr<std::string>& answer) {
                   Granted(answer);
                 }));
}

void Registration::Granted(const StatusOr<std::string>& answer) {
  etcdserverpb::LeaseGrantResponse response;
  if (!answer.ok()) return Failed(answer.status());
  if (!response.ParseFromString(*answer) || response.id() == 0) {
    return Failed(
        InternalError("cannot decode the member's LeaseGrantResponse"));
  }
  lease_ = response.id();
  Put();
}

void Registration::Put() {
  JsonWriter json(JsonWriter::Escape::kNeeded, JsonWriter::Invalid::kReplaced);
  json.Begin('{');
  json.Name("name").Add(options_.host_name);
  json.End('}');
  const std::string about = json.Take();
  json.Begin('{');
  json.Name("Addr").Add(options_.address);
  json.Name("Metadata").Add(about);
  json.Name("Op").Add(0);
  json.End('}');
  etcdserverpb::PutRequest request;
  request.set_key(options_.prefix + "/" + options_.address);
  request.set_value(json.Take());
  request.set_lease(lease_);
  channel_->Call(
      "/etcdserverpb.KV/Put", request.SerializeAsString(), SettingsFor(""),
      lifetime_.Guard([this](const StatusOr<std::string>& answer) {
        if (!answer.ok()) return Failed(answer.status());
        logger_->Info(
            "registered session with lease",
            {{"addr", options_.address}, {"lease-ttl", options_.ttl_seconds}});
        Keep();
      }));
}

void Registration::Keep() {
  keeper_ = std::make_unique<client::LeaseKeeper>(
      channel_, LeaseId(lease_), [this](const StatusOr<std::string>& response) {
        if (!response.ok()) Failed(response.status());
      });
}

void Registration::Failed(const Status& why) {
  logger_->Warn("cannot register this proxy; retrying",
                {{"addr", options_.address}, {"error", why}});
  timer_ = channel_->loop()->After(kRetryPause, [this] { Begin(); });
}

}  // namespace strata::proxy
