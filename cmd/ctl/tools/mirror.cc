#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/requests.h"
#include "cmd/ctl/live/inbox.h"
#include "cmd/ctl/live/watch_feed.h"
#include "rpc/channel/login.h"
#include "rpc/channel/refusals.h"

namespace strata::ctl {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::RequestOp;
using etcdserverpb::WatchResponse;

constexpr int64_t kPageKeys = 1000;
constexpr size_t kWaitingMax = 64;
constexpr Duration kReportEvery = std::chrono::seconds(30);
// A transaction is sent at this size, so that no server rejects it as too
// large.
constexpr size_t kTxnBytesMax = 512 << 10;

struct MirrorOptions {
  std::string prefix = {};
  std::string dest_prefix = {};
  bool no_dest_prefix = false;
  int64_t revision = 0;
  uint64_t max_txn_ops = 128;

  std::string cert = {};
  std::string key = {};
  std::string cacert = {};
  bool insecure_transport = true;
  std::string user = {};
  std::string password = {};
};

// The destination cluster. Changes are idempotent, so they are retried; once
// one has succeeded, through any outage.
class Destination {
 public:
  Destination(std::unique_ptr<client::Channel> channel,
              const MirrorOptions& options, Duration timeout)
      : channel_(std::move(channel)), options_(options), timeout_(timeout) {}

  Status Put(const mvccpb::KeyValue& from) {
    RETURN_IF_ERROR(MakeRoom(from.key().size() + from.value().size()));
    auto* const put = request_.add_success()->mutable_request_put();
    put->set_key(Renamed(from.key()));
    put->set_value(from.value());
    return Status::Ok();
  }

  Status Delete(const std::string& key) {
    RETURN_IF_ERROR(MakeRoom(key.size()));
    request_.add_success()->mutable_request_delete_range()->set_key(
        Renamed(key));
    return Status::Ok();
  }

  // Writes all buffered changes.
  Status Flush() {
    if (request_.success().empty()) return Status::Ok();
    Status status;
    do {
      status = channel_
                   ->CallAndWait("/etcdserverpb.KV/Txn",
                                 request_.SerializeAsString(),
                                 {.timeout = timeout_, .retry = true})
                   .status();
    } while (total_ > 0 && client::IsOutage(status));
    RETURN_IF_ERROR(status);
    total_ += request_.success_size();
    bytes_ = 0;
    request_.Clear();
    return Status::Ok();
  }

  int64_t total() const { return total_; }

 private:
  Status MakeRoom(size_t bytes) {
    const auto count = static_cast<uint64_t>(request_.success_size());
    if (count >= options_.max_txn_ops || bytes_ + bytes > kTxnBytesMax) {
      RETURN_IF_ERROR(Flush());
    }
    bytes_ += bytes;
    return Status::Ok();
  }

  std::string Renamed(const std::string& key) const {
    if (options_.dest_prefix.empty() && !options_.no_dest_prefix) return key;
    return options_.dest_prefix + key.substr(options_.prefix.size());
  }

  const std::unique_ptr<client::Channel> channel_;
  const MirrorOptions& options_;
  const Duration timeout_;
  etcdserverpb::TxnRequest request_;
  size_t bytes_ = 0;
  int64_t total_ = 0;
};

StatusOr<std::unique_ptr<client::Channel>> ConnectTo(
    Context& context, const std::string& endpoint,
    const MirrorOptions& options) {
  ClientOptions client = context.client;
  client.endpoints = {endpoint};
  client.tls = {.ca_file = options.cacert,
                .cert_file = options.cert,
                .key_file = options.key};
  if (!options.insecure_transport && client.tls.empty() &&
      !endpoint.contains("://")) {
    client.endpoints = {"https://" + endpoint};
  }
  client.token.clear();
  client.user = options.user;
  client.password = options.password;
  if (!client.user.empty() && !client::SplitUser(&client)) {
    ASSIGN_OR_RETURN(client.password,
                     context.AskSecretly("Destination Password: "));
  }
  return client::Channel::New(client);
}

// Copies all keys at one revision, and returns that revision.
StatusOr<int64_t> CopyAll(Context& context, const MirrorOptions& options,
                          Destination* destination) {
  RangeRequest request;
  SetPrefix(options.prefix, &request);
  request.set_limit(kPageKeys);
  while (true) {
    const auto read =
        Call<RangeResponse>(context, "/etcdserverpb.KV/Range", request);
    if (request.revision() != 0 && client::IsOutage(read.status())) continue;
    RETURN_IF_ERROR(read.status());
    const RangeResponse& page = *read;
    if (request.revision() == 0) {
      request.set_revision(page.header().revision());
    }
    for (const mvccpb::KeyValue& pair : page.kvs()) {
      RETURN_IF_ERROR(destination->Put(pair));
    }
    if (!page.more() || page.kvs().empty()) break;
    request.set_key(page.kvs().rbegin()->key() + '\0');
  }
  RETURN_IF_ERROR(destination->Flush());
  return request.revision();
}

// One revision at a time, because a transaction may change a key only once.
Status CopyChanges(const WatchResponse& changes, Destination* destination) {
  int64_t revision = 0;
  for (const mvccpb::Event& event : changes.events()) {
    if (event.kv().mod_revision() != revision) {
      RETURN_IF_ERROR(destination->Flush());
    }
    revision = event.kv().mod_revision();
    RETURN_IF_ERROR(event.type() == mvccpb::Event::PUT
                        ? destination->Put(event.kv())
                        : destination->Delete(event.kv().key()));
  }
  return destination->Flush();
}

Status Follow(Context& context, const MirrorOptions& options, int64_t revision,
              Destination* destination) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  Inbox<WatchResponse> changes(kWaitingMax);
  WatchFeed watches(channel);
  changes.set_on_room([&watches] { watches.ReadMore(); });
  etcdserverpb::WatchCreateRequest request;
  SetPrefix(options.prefix, &request);
  request.set_start_revision(revision);
  watches.Add(request, [&changes](const WatchResponse& answer) {
    return changes.Push(answer);
  });
  Time reported = channel->loop()->Now();
  while (true) {
    const Duration left = reported + kReportEvery - channel->loop()->Now();
    if (left <= Duration::zero()) {
      context.output->Say(std::to_string(destination->total()));
      context.out->flush();
      reported = channel->loop()->Now();
      continue;
    }
    const auto answer = changes.PopWithin(left);
    if (!answer) continue;
    if (answer->compact_revision() != 0) {
      return OutOfRangeError(
          "etcdserver: mvcc: required revision has been compacted");
    }
    if (answer->canceled()) return UnavailableError(answer->cancel_reason());
    RETURN_IF_ERROR(CopyChanges(*answer, destination));
  }
}

line::Outcome MakeMirror(Context& context, const MirrorOptions& options) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "make-mirror takes one destination argument");
  }
  if (options.no_dest_prefix && !options.dest_prefix.empty()) {
    return line::Outcome::BadArguments(
        "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same "
        "time, choose one");
  }
  ASSIGN_OR_RETURN(auto channel,
                   ConnectTo(context, context.arguments[0], options));
  Destination destination(std::move(channel), options,
                          std::max(context.client.call_timeout, kReportEvery));
  int64_t next = options.revision;
  if (next <= 1) {
    ASSIGN_OR_RETURN(const int64_t copied,
                     CopyAll(context, options, &destination));
    next = copied + 1;
  }
  return Follow(context, options, next, &destination);
}

}  // namespace

void AddMakeMirror(Command* root) {
  const auto options = std::make_shared<MirrorOptions>();
  Command* const mirror = root->Add(
      "make-mirror <endpoint>",
      "Mirrors keys and their changes to another cluster", Group::kTools);
  Flags* const flags = &mirror->flags;
  flags->Add("prefix", &options->prefix, "Mirror only keys with this prefix");
  flags->Add("dest-prefix", &options->dest_prefix,
             "Replace the prefix with this one at the destination");
  flags->Add("no-dest-prefix", &options->no_dest_prefix,
             "Remove the prefix at the destination");
  flags->Add("rev", &options->revision,
             "Mirror changes from this revision, without the initial copy");
  flags->Add("max-txn-ops", &options->max_txn_ops,
             "Maximum operations per transaction at the destination");
  flags->Add("dest-cacert", &options->cacert, "--cacert for the destination");
  flags->Add("dest-cert", &options->cert, "--cert for the destination");
  flags->Add("dest-key", &options->key, "--key for the destination");
  flags->Add("dest-insecure-transport", &options->insecure_transport,
             "--insecure-transport for the destination");
  flags->Add("dest-user", &options->user, "--user for the destination");
  flags->Add("dest-password", &options->password,
             "--password for the destination");
  mirror->notes =
      "Runs until interrupted, and prints the number of keys copied every 30 "
      "s.\n\n"
      "Example\n"
      "  make-mirror https://backup.example.com:2379 --dest-cacert ca.crt";
  mirror->run = [options](Context& context) {
    return MakeMirror(context, *options);
  };
}

}  // namespace strata::ctl
