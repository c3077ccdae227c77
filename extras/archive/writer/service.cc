#include "extras/archive/writer/service.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/loop/timer_queue.h"
#include "base/posix/environment.h"
#include "extras/archive/store/file_store.h"
#include "extras/archive/store/url.h"
#include "extras/archive/writer/bookmark.h"
#include "extras/archive/writer/node_source.h"
#include "extras/archive/writer/s3_driver.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"

namespace strata::archive {
namespace {

// How long a silent archive may delay a start, in each of its checks.
constexpr Duration kStartPatience = std::chrono::seconds(3);
constexpr Duration kDrainTime = std::chrono::seconds(9);
constexpr Duration kLastStepTime = std::chrono::seconds(1);
constexpr Duration kBriefTime = std::chrono::milliseconds(250);
constexpr Duration kWaitPoll = std::chrono::milliseconds(5);
constexpr Duration kHurryPeriod = std::chrono::milliseconds(500);
constexpr Duration kCentury = std::chrono::hours(24 * 365 * 100);

Status RequireOption(bool holds, const std::string& flag,
                     const std::string& field, const std::string& what) {
  if (holds) return Status::Ok();
  return InvalidArgumentError(Format(
      "--archive-{} (ArchiveOptions::{}) must be {}", flag, field, what));
}

Status CheckArchiveOptions(const ArchiveOptions& options,
                           const node::NodeOptions& node) {
  RETURN_IF_ERROR(RequireOption(
      node.backend == BackendKind::kBtree, "url", "url",
      "empty without the btree backend, because a base is a copy of its file"));
  RETURN_IF_ERROR(
      RequireOption(options.interval >= std::chrono::milliseconds(10) &&
                        options.interval <= std::chrono::hours(1),
                    "interval", "interval", "from 10 ms to one hour"));
  RETURN_IF_ERROR(RequireOption(options.base_interval > Duration::zero(),
                                "base-interval", "base_interval", "positive"));
  RETURN_IF_ERROR(RequireOption(options.retention >= Duration::zero(),
                                "retention", "retention", "zero or positive"));
  return RequireOption(options.max_backlog_bytes >= 64 << 10,
                       "max-backlog-bytes", "max_backlog_bytes",
                       "at least 64 KiB");
}

// Lists the archive, and writes an object that it deletes again. The name is
// new each time, because a bucket may forbid overwriting and deleting.
Status TryDestination(const Archive& archive) {
  ObjectStore* const store = archive.store();
  RETURN_IF_ERROR(store->List("", "", 1).status());
  const std::string name = "write-test-" + HexId(archive.RandomId());
  Status written = store->Put(name, "");
  if (written.ok()) store->Delete(name).IgnoreError();
  // A directory reports a read-only file system as it does an outage, but this
  // one has just been listed.
  if (written.code() == Code::kUnavailable &&
      store->UrlOf("").starts_with("file://")) {
    return FailedPreconditionError(written.message());
  }
  return written;
}

}  // namespace

Service::Service(ArchiveOptions options, node::NodeOptions node, Env* env,
                 Logger* logger)
    : options_(std::move(options)),
      node_(std::move(node)),
      env_(env),
      logger_(logger) {}

StatusOr<std::unique_ptr<Service>> Service::New(const ArchiveOptions& options,
                                                const node::NodeOptions& node,
                                                Env* env, Logger* logger) {
  if (options.url.empty()) return std::unique_ptr<Service>();
  RETURN_IF_ERROR(CheckArchiveOptions(options, node));
  ASSIGN_OR_RETURN(const Keys keys, Keys::Load(env, options.key_file));
  ArchiveOptions bounded = options;
  bounded.retention = std::min(options.retention, kCentury);
  std::unique_ptr<Service> service(new Service(bounded, node, env, logger));
  RETURN_IF_ERROR(service->Connect(keys, &service->segments_));
  RETURN_IF_ERROR(service->Connect(keys, &service->bases_));
  return service;
}

StatusOr<std::unique_ptr<ObjectStore>> OpenStoreByDriver(const std::string& url,
                                                         const S3Options& s3,
                                                         Env* env,
                                                         const Loop* clock,
                                                         Logger* logger) {
  ASSIGN_OR_RETURN(const ArchiveUrl parsed, ParseArchiveUrl(url));
  const uint64_t seed = Archive(nullptr, Keys()).RandomId();
  if (parsed.bucket.empty()) {
    return NewFileStore(env, parsed.directory, clock, seed);
  }
  if (s3.driver == nullptr) {
    return InvalidArgumentError(
        Format("{} needs the S3 client: set the option s3.driver to "
               "strata::GetS3Driver(), and link //:strata_s3",
               url));
  }
  return s3.driver->open(url, s3,
                         {.env = env,
                          .clock = clock,
                          .logger = logger,
                          .random_seed = seed,
                          .variables = EnvironmentVariables("AWS_")});
}

Status Service::Connect(const Keys& keys, Connection* connection) const {
  ASSIGN_OR_RETURN(
      connection->store,
      OpenStoreByDriver(options_.url, options_.s3, env_, loop_.get(), logger_));
  connection->archive.emplace(connection->store.get(), keys);
  return Status::Ok();
}

// The threads end first, because what is left on them uses the members.
Service::~Service() {
  barrier_loop_.reset();
  worker_.reset();
  loop_.reset();
}

bool Service::HasTimeline() const {
  const StatusOr<Bookmark> bookmark = ReadBookmark(
      env_,
      node::layout::InMember(node_.data_dir, node::layout::kArchiveBookmark));
  return bookmark.ok() && bookmark->timeline != TimelineId();
}

Status Service::Probe(const std::function<void(const Connection&)>& read) {
  Connection probe;
  RETURN_IF_ERROR(Connect(Keys(), &probe));
  deadline_ = loop_->Now() + kStartPatience;
  RunAndWait(worker_.get(), &probe, [&] { read(probe); });
  return Status::Ok();
}

Status Service::CheckHasNoData() {
  StatusOr<bool> has_data = false;
  RETURN_IF_ERROR(Probe(
      [&](const Connection& probe) { has_data = probe.archive->HasData(); }));
  const std::string url = segments_.store->UrlOf("");
  if (!has_data.ok()) {
    return FailedPreconditionError(
        Format("{} holds no store, and Strata cannot tell whether the archive "
               "has data: {}. Check the path and the mount, and try again. To "
               "create an empty store anyway, open it once without the archive",
               node_.data_dir,
               has_data.status().code() == Code::kCanceled
                   ? Format("{} does not respond", url)
                   : has_data.status().message()));
  }
  if (!*has_data) return Status::Ok();
  return FailedPreconditionError(
      Format("{} holds no store, but the archive {} has data. Check the path "
             "and the mount, restore the archive into that directory, or give "
             "a new store an archive of its own",
             node_.data_dir, url));
}

Status Service::CheckDestination() {
  const std::optional<Destination> known =
      ReadDestination(env_, node_.data_dir);
  if (known ? known->url == segments_.store->UrlOf("") : HasTimeline()) {
    return Status::Ok();
  }
  Status tried;
  RETURN_IF_ERROR(Probe([&](const Connection& probe) {
    tried = TryDestination(*probe.archive);
  }));
  if (tried.code() != Code::kFailedPrecondition &&
      tried.code() != Code::kPermissionDenied &&
      tried.code() != Code::kUnauthenticated) {
    return Status::Ok();
  }
  return FailedPreconditionError(
      Format("nothing would be backed up, so check the archive's URL and "
             "permissions: {}",
             tried.message()));
}

// After an error, the next check writes the file again.
void Service::OnChecked(const Status& refusal) {
  backlog_.SetRefusal(refusal);
  const Destination now = {.url = segments_.store->UrlOf(""),
                           .refusal = refusal.message()};
  if (now != destination_ && WriteDestination(env_, node_.data_dir, now).ok()) {
    destination_ = now;
  }
  checked_ = true;
  progressed_.NotifyAll();
}

void Service::Start(node::Node* node) {
  const bool may_be_replaced = HasTimeline();
  destination_ = ReadDestination(env_, node_.data_dir);
  if (destination_ && destination_->url == segments_.store->UrlOf("") &&
      !destination_->refusal.empty() && !node_.force_new_cluster) {
    backlog_.SetRefusal(FailedPreconditionError(destination_->refusal));
  }
  source_ = NewNodeSource(node, node_, &backlog_);
  barriers_.emplace(source_.get(), backlog_.commit_clock(),
                    barrier_loop_.get());
  // The first base of a new timeline must precede all new writes. If this flush
  // fails, so does that of the next base, which reports it.
  if (source_->flushed() < source_->applied()) {
    const auto flushed = std::make_shared<std::promise<void>>();
    const std::future<void> done = flushed->get_future();
    source_->Flush([flushed](const Status&) { flushed->set_value(); });
    done.wait();
  }
  archiver_ = std::make_unique<Archiver>(
      options_,
      Archiver::Deps{.backlog = &backlog_,
                     .source = source_.get(),
                     .loop = loop_.get(),
                     .archive = &*segments_.archive,
                     .worker = worker_.get(),
                     .worker_archive = &*bases_.archive,
                     .env = env_,
                     .data_dir = node_.data_dir,
                     .wal_dir = node::DataPaths(node_).wal,
                     .force_new_cluster = node_.force_new_cluster,
                     .recovering = node_.recovering,
                     .logger = logger_,
                     .random_seed = segments_.archive->RandomId(),
                     .on_progress = [this] { progressed_.NotifyAll(); },
                     .on_checked = std::bind_front(&Service::OnChecked, this)});
  const Time deadline = loop_->Now() + kStartPatience;
  while (may_be_replaced && !checked_ && !Stats().failing &&
         loop_->Now() < deadline) {
    AwaitProgress(kWaitPoll);
  }
}

StatusOr<Revision> Service::NewestRevision() const {
  const Archiver::Progress progress = archiver_->progress();
  if (progress.stats.failing) return progress.stats.error;
  if (progress.newest != Revision()) return progress.newest;
  return NotFoundError(
      Format("the member has not found its timeline in {}", options_.url));
}

// A missed notification costs only one poll.
void Service::AwaitProgress(Duration timeout) {
  const MutexLock lock(&mutex_);
  progressed_.WaitFor(&mutex_, std::min(timeout, kWaitPoll));
}

Status Service::Wait(Revision revision, Duration timeout,
                     const std::function<bool()>& give_up) {
  const Time deadline = loop_->Now() + BoundedDelay(timeout);
  // Leases and users change without a new revision.
  const LogIndex index =
      revision == Revision() ? source_->applied() : LogIndex();
  for (Time next_hurry = loop_->Now();;) {
    const Archiver::Progress progress = archiver_->progress();
    if (progress.restorable >= index && progress.stats.revision >= revision) {
      return Status::Ok();
    }
    if (give_up()) return Status(Code::kCanceled, "the store is closed");
    const Time now = loop_->Now();
    const Position last = backlog_.last().position;
    if (now >= next_hurry && last.index >= index && last.revision >= revision) {
      archiver_->Hurry();
      next_hurry = now + kHurryPeriod;
    }
    if (now >= deadline) {
      const Status& error = progress.stats.error;
      return Status(Code::kDeadlineExceeded,
                    Format("{} has only revision {}{}", options_.url,
                           progress.stats.revision,
                           error.ok() ? "" : ": " + error.message()));
    }
    AwaitProgress(deadline - now);
  }
}

// An error counts only after an attempt of its own, as the outage may be over.
std::function<StatusOr<bool>(LogIndex)> Service::NewUpload() {
  return
      [this, attempt = uint64_t{0}](LogIndex index) mutable -> StatusOr<bool> {
        const Archiver::Progress progress = archiver_->progress();
        if (progress.restorable >= index) return true;
        if (progress.served < attempt) return false;
        if (attempt > 0 && progress.uploads_fail)
          RETURN_IF_ERROR(progress.stats.error);
        attempt = archiver_->Hurry();
        return false;
      };
}

void Service::RunAndWait(Loop* loop, Connection* connection,
                         const std::function<void()>& function) {
  const auto done = std::make_shared<std::promise<void>>();
  const std::future<void> finished = done->get_future();
  loop->Post([&function, done] {
    function();
    done->set_value();
  });
  if (finished.wait_for(deadline_ - loop_->Now()) ==
      std::future_status::timeout) {
    connection->store->Cancel();
  }
  finished.wait();
}

void Service::Drain(bool briefly) {
  briefly_ = briefly;
  deadline_ = loop_->Now() + (briefly ? kBriefTime : kDrainTime);
  const uint64_t hurried = archiver_->Hurry();
  while (loop_->Now() < deadline_) {
    const Archiver::Progress progress = archiver_->progress();
    if (progress.served >= hurried && progress.settled) break;
    AwaitProgress(kWaitPoll);
  }
  RunAndWait(loop_.get(), &segments_, [this] { archiver_->Detach(); });
  bases_.store->Cancel();
  RunAndWait(worker_.get(), &bases_, [] {});
  RunAndWait(barrier_loop_.get(), &bases_, [this] { barriers_->Stop(); });
}

void Service::Stop() {
  deadline_ = std::max(deadline_, loop_->Now()) +
              (briefly_ ? kBriefTime : kLastStepTime);
  const bool upload = !archiver_->progress().uploads_fail;
  RunAndWait(loop_.get(), &segments_, [&] { archiver_->Close(upload); });
  const node::ArchiveStats stats = Stats();
  if (stats.lag == Duration::zero()) return;
  logger_->Warn(
      "stopped before all changes were archived; another member or the next "
      "start continues",
      {{"url", options_.url},
       {"archived-revision", stats.revision.value()},
       {"error", stats.error}});
}

}  // namespace strata::archive
