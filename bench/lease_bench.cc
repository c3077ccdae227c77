// Measures the leases of one server, and prints the results as JSON. member.py
// runs it against stratad and etcd.
//
//   --op=expire      grants --leases together, attaches a key to each, and
//                    reports how late the keys were deleted. A first line says
//                    when the leases are due.
//   --op=keep-alive  grants --leases, and renews them as fast as possible on
//                    --streams streams, each with several renewals in flight.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/wire.h"
#include "bench/cluster/caller.h"
#include "bench/cluster/messages.h"
#include "bench/cluster/servers.h"
#include "bench/measure/clock.h"
#include "bench/measure/histogram.h"
#include "bench/print_json.h"
#include "client/channel.h"
#include "client/store/codec.h"
#include "strata_client.h"

namespace strata::bench {
namespace {

using Json = nlohmann::ordered_json;

constexpr int kOutstanding = 256;   // calls that grant or attach
constexpr int kRenewalsAhead = 32;  // of one stream
constexpr auto kPatience = std::chrono::seconds(60);
const std::string kPrefix = "leased/";

struct Options {
  std::string target = "127.0.0.1:2379";
  int leases = 10000;
  int ttl_s = 20;
  int streams = 8;
  int duration_ms = 5000;
  int server_pid = 0;
};

// Sends requests 0 to `count` - 1, with up to kOutstanding in flight, and calls
// `done` for each response.
Status CallAll(const Options& options, int count, std::string_view method,
               const std::function<std::string(int)>& request,
               const std::function<void(int)>& done) {
  ASSIGN_OR_RETURN(const auto caller,
                   Caller::New({.cluster = {.endpoints = {options.target},
                                            .connections = 1}}));
  Status failed;
  int sent = 0, answered = 0;
  const auto send = [&] {
    for (; sent < count && sent - answered < kOutstanding; ++sent) {
      caller->Call(method, request(sent),
                   [&, number = sent](const Status& status, std::string_view) {
                     if (!status.ok()) failed = status;
                     ++answered;
                     done(number);
                   });
    }
    return Clock::now() + std::chrono::milliseconds(50);
  };
  caller->Run({.begin = send, .over = [&] { return answered == count; }});
  return failed;
}

Status GrantAll(const Options& options, const std::function<void(int)>& done) {
  return CallAll(
      options, options.leases, kGrantMethod,
      [&](int number) { return EncodeGrant(number + 1, options.ttl_s); }, done);
}

Status AttachAll(const Options& options) {
  return CallAll(
      options, options.leases, kPutMethod,
      [](int number) {
        const std::string key = kPrefix + std::to_string(number);
        return client::Encode(
            PutRequest{.key = key, .value = {}, .lease = LeaseId(number + 1)});
      },
      [](int) {});
}

// The time at which a watcher received the deletion of each key.
class Deletions {
 public:
  Deletions(Client* client, int keys) : at_(static_cast<size_t>(keys)) {
    auto watch = client->Watch(
        {.range = {.key = kPrefix, .end = "leased0"}, .no_put = true});
    CHECK(watch.ok()) << watch.status();
    watch_ = std::move(*watch);
    reader_ = std::thread([this] { Read(); });
  }
  ~Deletions() {
    watch_->Stop();
    reader_.join();
  }

  int count() const { return count_.load(); }
  // Once count() is the number of keys.
  const std::vector<Clock::time_point>& at() const { return at_; }

 private:
  void Read() {
    for (;;) {
      const auto next = watch_->Next(std::chrono::hours(1));
      if (!next.ok() || !next->has_value()) return;
      const auto now = Clock::now();
      for (const WatchedChange& change : (*next)->changes) {
        at_.at(std::stoul(std::string(change.kv->key.substr(kPrefix.size())))) =
            now;
      }
      count_ += static_cast<int>((*next)->changes.size());
    }
  }

  std::unique_ptr<WatchReader> watch_;
  std::vector<Clock::time_point> at_;
  std::atomic<int> count_ = 0;
  std::thread reader_;
};

StatusOr<Json> Expire(Client* client, const Options& options) {
  Deletions deletions(client, options.leases);
  std::vector<Clock::time_point> due(static_cast<size_t>(options.leases));
  const auto begin = Clock::now();
  RETURN_IF_ERROR(GrantAll(options, [&](int number) {
    due.at(static_cast<size_t>(number)) =
        Clock::now() + std::chrono::seconds(options.ttl_s);
  }));
  const auto granted = Clock::now();
  RETURN_IF_ERROR(AttachAll(options));
  const auto [first, last] = std::minmax_element(due.begin(), due.end());
  std::cout << Json{{"granted_in_s", Seconds(granted - begin)},
                    {"first_due_in_s", Seconds(*first - Clock::now())}}
                   .dump()
            << std::endl;
  while (deletions.count() < options.leases) {
    if (Clock::now() > *last + kPatience) {
      return UnavailableError("only " + std::to_string(deletions.count()) +
                              " keys went");
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  Histogram late;
  Clock::duration latest{};
  int early = 0;
  for (size_t i = 0; i < due.size(); ++i) {
    const auto after = deletions.at()[i] - due[i];
    // A lease is granted some time before its client gets the response.
    early += after < -std::chrono::milliseconds(500) ? 1 : 0;
    latest = std::max(latest, after);
    late.Add(static_cast<uint64_t>(std::max<int64_t>(0, after.count())));
  }
  const Json json = {{"leases", options.leases},
                     {"due_within_s", Seconds(*last - *first)},
                     {"late_p50_s", late.Quantile(0.5) / 1e9},
                     {"late_max_s", Seconds(latest)},
                     {"early", early}};
  return json;
}

// Renews leases in turn on one stream, with kRenewalsAhead in flight.
class Renewing : public client::StreamReader {
 public:
  Renewing(int first, const Options& options)
      : options_(options), next_(first) {}

  void Begin(client::Stream* stream) {
    stream_ = stream;
    for (int i = 0; i < kRenewalsAhead; ++i) Renew();
  }
  // 0 if the stream has ended, or a lease has expired.
  uint64_t renewed() const { return failed_ ? 0 : renewed_.load(); }

  bool OnMessage(std::string_view bytes) override {
    if (client::NumberIn(bytes, 3) <= 0) failed_ = true;
    ++renewed_;
    Renew();
    return true;
  }
  void OnEnd(const Status&) override { failed_ = true; }

 private:
  void Renew() {
    std::string request;
    wire::AppendInt(&request, 1, next_ + 1);
    next_ = (next_ + options_.streams) % options_.leases;
    stream_->Write(std::move(request));
  }

  const Options options_;
  client::Stream* stream_ = nullptr;
  int next_;
  std::atomic<uint64_t> renewed_ = 0;
  std::atomic<bool> failed_ = false;
};

StatusOr<Json> KeepAlive(const Options& options) {
  RETURN_IF_ERROR(GrantAll(options, [](int) {}));
  ClientOptions client;
  client.endpoints = {options.target};
  ASSIGN_OR_RETURN(const auto channel, client::Channel::New(client));
  std::vector<std::shared_ptr<Renewing>> renewing;
  std::vector<std::unique_ptr<client::Stream>> streams;
  for (int i = 0; i < options.streams; ++i) {
    renewing.push_back(std::make_shared<Renewing>(i, options));
    streams.push_back(channel->Open("/etcdserverpb.Lease/LeaseKeepAlive", {},
                                    renewing.back()));
  }
  ASSIGN_OR_RETURN(const auto cpu_before, CpuTime(options.server_pid));
  const auto begin = Clock::now();
  // The renewals run on the channel's thread.
  channel->loop()->Post([&] {
    for (size_t i = 0; i < streams.size(); ++i) {
      renewing[i]->Begin(streams[i].get());
    }
  });
  std::this_thread::sleep_for(std::chrono::milliseconds(options.duration_ms));
  uint64_t total = 0;
  for (const auto& one : renewing) {
    if (one->renewed() == 0) {
      return UnavailableError("a stream of renewals has ended");
    }
    total += one->renewed();
  }
  const double seconds = Seconds(Clock::now() - begin);
  ASSIGN_OR_RETURN(const auto cpu_after, CpuTime(options.server_pid));
  const auto all = static_cast<double>(total);
  const std::chrono::duration<double, std::micro> cpu = cpu_after - cpu_before;
  const Json json = {{"leases", options.leases},
                     {"per_second", all / seconds},
                     {"server_cpu_us", cpu.count() / all}};
  return json;
}

int Main(int argc, char** argv) {
  CLI::App app("Grants leases to a v3 server and lets them end, or renews.");
  Options options;
  std::string op = "expire";
  app.add_option("--op", op, "expire or keep-alive");
  app.add_option("--target", options.target, "host:port");
  app.add_option("--leases", options.leases);
  app.add_option("--ttl", options.ttl_s, "seconds");
  app.add_option("--streams", options.streams);
  app.add_option("--duration-ms", options.duration_ms);
  app.add_option("--server-pid", options.server_pid)->required();
  CLI11_PARSE(app, argc, argv);
  if (op == "keep-alive") return PrintJson(KeepAlive(options));
  const auto client = Client::Connect(options.target);
  CHECK(client.ok()) << client.status();
  return PrintJson(Expire(client->get(), options));
}

}  // namespace
}  // namespace strata::bench

int main(int argc, char** argv) { return strata::bench::Main(argc, argv); }
