#include "bench/cluster/cluster.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <thread>

#include "base/format.h"
#include "base/random.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/cluster/endpoint_checks.h"
#include "bench/cluster/messages.h"
#include "bench/measure/format.h"
#include "bench/measure/process_stat.h"
#include "rpc/channel/codec.h"
#include "rpc/channel/refusals.h"

namespace strata::bench {
namespace {

constexpr uint32_t kDefaultConnections = 8;
constexpr Duration kStartTimeout = std::chrono::seconds(60);
constexpr Duration kProbeTimeout = std::chrono::seconds(1);
constexpr uint64_t kDefaultQuotaBytes = uint64_t{2} << 30;
// The load's share of the quota if the size of the database is unknown.
constexpr uint64_t kUnknownSizePercent = 5;
constexpr Duration kScrapeInterval = std::chrono::seconds(1);
// A write shows in the database's size within this time.
constexpr Duration kSizeLag = std::chrono::seconds(1);
// Several times the interval at which etcd and Strata commit their backend.
constexpr Duration kStableSizeTime = std::chrono::milliseconds(350);
constexpr Duration kStableSizeTimeout = std::chrono::seconds(5);
// Larger deletes would stall the cluster's other users.
constexpr uint64_t kKeysPerDelete = 2000;

// Pages are not full, and each revision has a header.
int64_t SpaceFor(uint64_t bytes) {
  return static_cast<int64_t>(bytes + bytes / 4 + 128);
}

// The space for a revision without a value, such as a delete's tombstone.
int64_t SpaceForKey(size_t key_bytes) {
  constexpr size_t kHeaderBytes = 48;
  return static_cast<int64_t>((kHeaderBytes + key_bytes) * 5 / 4);
}

}  // namespace

Cluster::Cluster(ClusterSpec spec, Monitor* monitor)
    : spec_(std::move(spec)),
      monitor_(monitor),
      id_(Random::SeedFromSystem()),
      prefix_(spec_.prefix + NumberedKey("", id_).substr(8) + "/") {}

StatusOr<std::unique_ptr<Cluster>> Cluster::Open(const ClusterSpec& spec,
                                                 Monitor* monitor) {
  std::unique_ptr<Cluster> cluster(new Cluster(spec, monitor));
  RETURN_IF_ERROR(cluster->Connect());
  cluster->ReadQuota();
  // A local server starts empty.
  if (!cluster->ReadUsage().disk_bytes && !spec.servers) {
    cluster->LimitForUnknownSize();
  }
  return cluster;
}

Status Cluster::Connect() {
  ClientOptions& options = spec_.caller.cluster;
  monitor_->Show("connecting");
  if (spec_.servers) {
    ASSIGN_OR_RETURN(servers_, LocalServers::Start(*spec_.servers));
    options.endpoints = servers_->endpoints();
    options.tls.trust_any_server = spec_.servers->tls;
  }
  ASSIGN_OR_RETURN(channel_, client::Channel::New(options));
  if (servers_ != nullptr) {
    for (const std::string& endpoint : options.endpoints) {
      RETURN_IF_ERROR(AwaitEndpoint(endpoint));
    }
    return Status::Ok();
  }
  for (const std::string& endpoint : options.endpoints) {
    RETURN_IF_ERROR(CheckConnects(channel_.get(), endpoint));
    const auto found =
        Call(kRangeMethod, EncodeRange(prefix_, PrefixEnd(prefix_), 1),
             {.endpoint = endpoint});
    RETURN_IF_ERROR(found.status().WithContext(Format(
        "cannot read --prefix {} at {}", Quoted(spec_.prefix), endpoint)));
    if (!client::BytesIn(*found, kRowsField).empty()) {
      return FailedPreconditionError(
          Format("the random prefix {} is in use; run the command again",
                 Quoted(prefix_)));
    }
  }
  RETURN_IF_ERROR(CheckOneCluster(channel_.get(), options.endpoints, prefix_));
  ASSIGN_OR_RETURN(metrics_, MemberMetrics::New(options));
  return Status::Ok();
}

StatusOr<std::string> Cluster::Probe(const std::string& endpoint,
                                     bool serializable) {
  std::string request = EncodeRange(prefix_);
  wire::AppendUint(&request, 7, serializable ? 1 : 0);
  // A new channel connects immediately; an old one would back off.
  ClientOptions options = spec_.caller.cluster;
  options.endpoints = {endpoint};
  if (!LocalServers::Listens(endpoint)) {
    return UnavailableError(Format("nothing listens at {}", endpoint));
  }
  ASSIGN_OR_RETURN(const auto channel, client::Channel::New(options));
  return channel->CallAndWait(is_echo() ? kEchoMethod : kRangeMethod, request,
                              {.timeout = kProbeTimeout, .retry = true});
}

Status Cluster::AwaitEndpoint(const std::string& endpoint) {
  const Clock::time_point deadline = Clock::now() + kStartTimeout;
  for (;;) {
    RETURN_IF_ERROR(monitor_->CheckInterrupt());
    RETURN_IF_ERROR(servers_->CheckRunning());
    Status status = Probe(endpoint).status();
    if (status.ok()) return status;
    if (Clock::now() > deadline) {
      return status.WithContext(
          Format("--server {} did not start to serve", spec_.servers->program));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

StatusOr<std::string> Cluster::StatusOf(const std::string& endpoint) {
  return Call("/etcdserverpb.Maintenance/Status", "",
              {.timeout = kProbeTimeout * 2, .endpoint = endpoint});
}

StatusOr<size_t> Cluster::FindLeader() {
  constexpr uint32_t kHeader = 1, kMemberId = 2, kLeader = 4;
  const std::vector<std::string>& endpoints = spec_.caller.cluster.endpoints;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    ASSIGN_OR_RETURN(const std::string status, StatusOf(endpoints[i]));
    const int64_t id =
        client::NumberIn(client::BytesIn(status, kHeader), kMemberId);
    if (id == client::NumberIn(status, kLeader)) return i;
  }
  return UnavailableError("the cluster has no leader; run the command again");
}

void Cluster::ReadQuota() {
  const ClientOptions& options = spec_.caller.cluster;
  if (const auto status = StatusOf(options.endpoints.front()); status.ok()) {
    quota_bytes_ = static_cast<uint64_t>(
        std::max<int64_t>(0, client::NumberIn(*status, 12)));
  }
  // Before etcd 3.6, only /metrics has the quota.
  if (quota_bytes_ == 0 && !is_echo()) {
    const auto metrics = MemberMetrics::New(options);
    if (metrics.ok()) quota_bytes_ = (*metrics)->Read().quota_bytes.value_or(0);
  }
  quota_name_ = "the cluster's quota";
  if (quota_bytes_ == 0) {
    quota_bytes_ = servers_ != nullptr ? kLocalQuotaBytes : kDefaultQuotaBytes;
    quota_name_ = "the assumed quota";
  }
  if (servers_ != nullptr) {
    std::error_code unknown;  // the space is then the largest number
    const uint64_t share =
        std::filesystem::space(servers_->directory(), unknown).available /
        options.endpoints.size();
    if (share < quota_bytes_) quota_name_ = "a member's free space in --dir";
    quota_bytes_ = std::min(quota_bytes_, share);
  }
  allowed_bytes_ = static_cast<int64_t>(quota_bytes_ / 5 * 4);
}

void Cluster::LimitForUnknownSize() {
  const uint64_t budget = quota_bytes_ / 100 * kUnknownSizePercent;
  size_unknown_ = true;
  allowed_bytes_ = static_cast<int64_t>(budget);
  monitor_->Clear();
  std::cerr << "Warning: cannot read the database's size from Status or "
               "/metrics. This round writes at most "
            << FormatBytes(budget) << ", " << kUnknownSizePercent << "% of "
            << quota_name_ << "; make sure that the cluster has that space\n";
}

std::optional<uint64_t> Cluster::ReadSize() {
  if (is_echo()) return std::nullopt;
  uint64_t largest = 0;
  for (const std::string& endpoint : spec_.caller.cluster.endpoints) {
    const auto status = StatusOf(endpoint);
    const int64_t size = status.ok() ? client::NumberIn(*status, 3) : 0;
    if (size <= 0) {
      // Some versions serve Status only to root. No database has zero bytes.
      if (metrics_ == nullptr || client::IsOutage(status.status())) return {};
      return metrics_->Read().usage.disk_bytes;
    }
    largest = std::max(largest, static_cast<uint64_t>(size));
  }
  return largest;
}

Usage Cluster::ReadProcessUsage(bool scrape) {
  if (servers_ != nullptr) {
    Usage usage = servers_->ReadUsage();
    // Syncing the file system would disturb the measurement, so this count
    // omits cached writes until Settle has synced them.
    const std::optional<uint64_t> device =
        DeviceWrittenBytes(servers_->directory(), /*sync=*/false);
    if (device && usage.written_bytes) usage.written_bytes = device;
    usage.written_by_device = device.has_value();
    return usage;
  }
  if (!scrape && Clock::now() < next_scrape_) return {};
  const Usage usage = metrics_->Read().usage;
  next_scrape_ = Clock::now() + kScrapeInterval;
  return usage;
}

Usage Cluster::ReadUsage(bool scrape) {
  Usage usage = ReadProcessUsage(scrape);
  const Clock::time_point now = Clock::now();
  charges_.emplace_back(now, charged_bytes_.load());
  while (charges_.size() > 1 && charges_[1].first + kSizeLag < now) {
    charges_.pop_front();
  }
  usage.disk_bytes = ReadSize();
  if (usage.disk_bytes) {
    size_unknown_ = false;
    allowed_bytes_ = charges_.front().second +
                     static_cast<int64_t>(quota_bytes_ / 5 * 4) -
                     static_cast<int64_t>(*usage.disk_bytes);
  }
  return usage;
}

Status Cluster::AwaitStableSize(uint64_t at_least) {
  const Clock::time_point deadline = Clock::now() + kStableSizeTimeout;
  std::optional<uint64_t> size = ReadSize();
  while (Clock::now() < deadline) {
    RETURN_IF_ERROR(monitor_->CheckInterrupt());
    monitor_->Show("waiting for the commit");
    std::this_thread::sleep_for(kStableSizeTime);
    const std::optional<uint64_t> before = std::exchange(size, ReadSize());
    if (size == before && size.value_or(at_least) >= at_least) break;
  }
  return Status::Ok();
}

Status Cluster::QuotaError(const std::string& what) const {
  if (size_unknown_) {
    return ResourceExhaustedError(Format(
        "{} would exceed {}% of {}, {}, the limit while the database's size is "
        "unknown; choose a smaller or shorter load, or a user who may call "
        "Status",
        what, kUnknownSizePercent, quota_name_, FormatBytes(quota_bytes_)));
  }
  return ResourceExhaustedError(
      Format("{} would fill more than 80% of {}, {}; choose a smaller or "
             "shorter load, or make space",
             what, quota_name_, FormatBytes(quota_bytes_)));
}

Status Cluster::CheckFits(uint64_t bytes, uint64_t keys,
                          size_t key_bytes) const {
  // Each key is put, and deleted unless the whole server is.
  const int64_t for_keys = static_cast<int64_t>(keys) * SpaceForKey(key_bytes) *
                           (servers_ != nullptr ? 1 : 2);
  if (charged_bytes_ + reserved_bytes_ + SpaceFor(bytes) + for_keys <=
      allowed_bytes_) {
    return Status::Ok();
  }
  return QuotaError(
      Format("this load writes about {}, which",
             FormatBytes(bytes + static_cast<uint64_t>(for_keys))));
}

uint64_t Cluster::StoredPodBytes(uint64_t bytes) const {
  constexpr uint64_t kLeastRatio = 5;
  return spec_.servers && spec_.servers->compresses() ? bytes / kLeastRatio
                                                      : bytes;
}

Status Cluster::Charge(uint64_t bytes) {
  if (is_echo() ||
      (charged_bytes_ += SpaceFor(bytes)) + reserved_bytes_ <= allowed_bytes_) {
    return Status::Ok();
  }
  return QuotaError("stopped, because further writes");
}

void Cluster::CountKeys(int64_t added, size_t key_bytes) {
  if (!spec_.servers) reserved_bytes_ += added * SpaceForKey(key_bytes);
}

StatusOr<std::unique_ptr<Caller>> Cluster::NewCaller(
    uint32_t in_flight, std::optional<size_t> skipped) const {
  CallerOptions options = spec_.caller;
  if (skipped.has_value())
    options.cluster.endpoints.erase(options.cluster.endpoints.begin() +
                                    static_cast<ptrdiff_t>(*skipped));
  const size_t endpoints = options.cluster.endpoints.size();
  const size_t connections = spec_.connections != 0
                                 ? spec_.connections
                                 : std::min(in_flight, kDefaultConnections);
  options.cluster.connections =
      static_cast<int>((connections + endpoints - 1) / endpoints);
  return Caller::New(options);
}

StatusOr<std::string> Cluster::Call(std::string_view method,
                                    std::string request,
                                    const client::CallSettings& terms) {
  return channel_->CallAndWait(method, std::move(request), terms);
}

std::shared_future<Status> Cluster::StartCall(std::string_view method,
                                              std::string request) {
  // Shared with the callback, which may outlive the caller.
  const auto done = std::make_shared<std::promise<Status>>();
  std::shared_future<Status> future = done->get_future();
  channel_->Call(method, std::move(request), {.timeout = client::kNoTimeout},
                 [done](const StatusOr<std::string>& response) {
                   done->set_value(response.status());
                 });
  return future;
}

int64_t Cluster::NewLease() {
  leases_.push_back(
      static_cast<int64_t>(Scatter(id_ + leases_.size()) >> 1 | 1));
  return leases_.back();
}

Status Cluster::DeleteKeys() {
  const std::string end = PrefixEnd(prefix_);
  for (std::string from = prefix_; from != end;) {
    monitor_->Show("deleting its keys");
    std::string request = EncodeRange(from, end, kKeysPerDelete);
    wire::AppendUint(&request, 8, 1);  // keys_only
    ASSIGN_OR_RETURN(const std::string page, Call(kRangeMethod, request));
    const Row last = DecodeRow(client::BytesIn(page, kRowsField));
    if (last.key.empty()) break;
    // Whatever the server returned, the range stays inside the prefix.
    const bool more = client::NumberIn(page, 3) != 0 && last.key > from &&
                      last.key.starts_with(prefix_);
    const std::string to = more ? std::string(last.key) : end;
    // To delete twice does no harm, so it may be retried like a read.
    RETURN_IF_ERROR(
        Call(kDeleteMethod, EncodeRange(from, to), {.retry = true}).status());
    from = to;
  }
  return Status::Ok();
}

Status Cluster::RevokeLeases() {
  for (const int64_t lease : leases_) {
    std::string request;
    wire::AppendInt(&request, 1, lease);
    Status status =
        Call("/etcdserverpb.Lease/LeaseRevoke", request, {.retry = true})
            .status();
    if (!status.ok() && status.code() != Code::kNotFound) return status;
  }
  return Status::Ok();
}

Status Cluster::Close() {
  if (spec_.keep) {
    monitor_->Clear();
    std::cerr << "Kept the keys under " << Quoted(prefix_)
              << (servers_ != nullptr ? Format(" in {}", servers_->directory())
                                      : "")
              << "\n";
  }
  Status status;
  if (servers_ != nullptr) {
    status = servers_->CheckRunning();
    servers_ = nullptr;
  } else if (!spec_.keep) {
    status = DeleteKeys();
    if (status.ok()) status = RevokeLeases();
    if (status.ok()) return status;
    monitor_->Clear();
    std::cerr << "Error: cannot clean up; delete the prefix " << Quoted(prefix_)
              << " with `stratactl del --prefix`: " << status.message() << "\n";
    return FailedPreconditionError("the cleanup failed");
  }
  return status;
}

}  // namespace strata::bench
