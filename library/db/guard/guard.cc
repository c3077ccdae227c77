#include "library/db/guard/guard.h"

#include <utility>

#include "base/host/descriptors.h"
#include "base/host/threads.h"

namespace strata::api {
namespace {

// The program may destroy its logger while abandoned threads still run. If the
// logger throws, the line is lost.
class DomainLogger final : public Logger {
 public:
  DomainLogger(FaultDomain* domain, Logger* logger)
      : domain_(domain), logger_(logger) {}

  bool Enabled(LogLevel level) const override {
    const FaultDomain::Effect effect(domain_);
    bool enabled = false;
    if (effect.refused()) return false;
    FaultDomain::RunCallback([&] {
      enabled = logger_->Enabled(level);
    }).IgnoreError();
    return enabled;
  }
  void Log(LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields) override {
    const FaultDomain::Effect effect(domain_);
    if (effect.refused()) return;
    FaultDomain::RunCallback([&] {
      logger_->Log(level, message, fields);
    }).IgnoreError();
  }

 private:
  FaultDomain* const domain_;
  Logger* const logger_;
};

}  // namespace

StatusOr<ShrinkProgress> GuardShrink(
    Db* db, std::function<bool(const ShrinkProgress&)> progress) {
  if (progress == nullptr) return db->Shrink();
  // Shared, because a shortage may leave the store's thread behind.
  struct Thrown {
    Mutex mutex;
    Status error GUARDED_BY(mutex);
  };
  const auto thrown = std::make_shared<Thrown>();
  auto result = db->Shrink([thrown, progress = std::move(progress)](
                               const ShrinkProgress& step) {
    bool proceed = false;
    Status error = FaultDomain::RunCallback([&] { proceed = progress(step); });
    const MutexLock lock(&thrown->mutex);
    if (!error.ok()) thrown->error = std::move(error);
    return proceed;
  });
  const MutexLock lock(&thrown->mutex);
  RETURN_IF_ERROR(thrown->error);
  return result;
}

Guard::Guard(Options options)
    : options_(std::make_shared<Options>(std::move(options))) {}

Guard::~Guard() { DestroyInstance(); }

void Guard::DestroyInstance() NO_THREAD_SAFETY_ANALYSIS {
  FaultDomain* const last = domain();
  if (last == nullptr) return;
  if (last->inherited()) return Leak(std::move(instance_));
  // A Client may be destroyed in its own callback.
  if (last->IsInside()) {
    if (last->broken()) Leak(instance_);
    const FaultDomain::Scope scope(last, FaultDomain::Role::kCall);
    return instance_.reset();
  }
  Close().IgnoreError();
  if (last->broken()) return Abandon(instance_);
  RunInDomain(last, [instance = instance_.get()] {
    instance->db.reset();
    return Status::Ok();
  }).IgnoreError();
  if (last->broken()) Abandon(instance_);
}

Status Guard::Open() {
  const MutexLock lock(&mutex_);
  return OpenInstance();
}

Status Guard::OpenInstance() {
  if (!HoldMemoryReserve()) return OutOfMemoryError();
  // For the files and sockets that other libraries open.
  const StandardDescriptorGuard standard_descriptors;
  const auto next = std::make_shared<Instance>();
  next->options = options_;
  next->logger =
      std::make_unique<DomainLogger>(next->domain.get(), options_->logger);
  Status opened = RunInDomain(next->domain.get(), [instance = next.get(),
                                                   again =
                                                       instance_ != nullptr] {
    Logger* const logger = instance->options->logger == Logger::Null()
                               ? Logger::Null()
                               : instance->logger.get();
    ASSIGN_OR_RETURN(instance->db, instance->options->open({logger, again}));
    return Status::Ok();
  });
  if (!opened.ok()) {
    if (!next->domain->broken()) return opened;
    next->domain->Abandon();
    // Each thread and loop that is left shares the domain.
    if (next->db != nullptr || next->domain.use_count() > 1) Leak(next);
    return opened;
  }
  next->domain->ShardReferences();
  instance_ = next;
  current_ = next.get();
  return opened;
}

// The job is small enough for a std::function to hold without an allocation.
Status Guard::CloseInstance() {
  FaultDomain* const closing = domain();
  Status status = closing->broken()
                      ? closing->error()
                      : RunInDomain(closing, [db = instance_->db.get()] {
                          return db->Close();
                        });
  if (closing->failed()) Abandon(instance_);
  return status;
}

void Guard::Abandon(const std::shared_ptr<Instance>& instance) {
  Leak(instance);
  instance->domain->Break(OutOfMemoryError());
  instance->domain->Abandon();
}

Status Guard::Reopen() {
  const FaultDomain* const seen = domain();
  if (seen->inherited()) return InheritedError();
  if (!seen->failed()) return Status::Ok();
  // A callback may be what the thread that holds the mutex is waiting for.
  if (!options_->may_reopen || FaultDomain::IsInsideAny()) return seen->error();
  const MutexLock lock(&mutex_);
  if (domain() != seen) return Status::Ok();
  // The directory stays locked until there is a chance to open it again.
  if (closed_ || !HoldMemoryReserve()) return seen->error();
  return Contain([&]() NO_THREAD_SAFETY_ANALYSIS {
    {
      const FaultDomain::Scope callback(domain(), FaultDomain::Role::kCall);
      const Status cause = seen->error();
      FaultDomain::RunCallback([&] {
        options_->logger->Warn(IsShortage(cause)
                                   ? "reopening after a shortage"
                                   : "reopening after an exception",
                               {{"error", cause}});
      }).IgnoreError();
    }
    CloseInstance().IgnoreError();
    return OpenInstance();
  });
}

Status Guard::Close() {
  if (domain()->inherited()) return InheritedError();
  if (domain()->IsInside()) {
    return Run(CallKind::kRead, [](Db& db) { return db.Close(); });
  }
  const MutexLock lock(&mutex_);
  if (!closed_) {
    close_status_ = CloseInstance();
    closed_ = true;
    if (options_->after_close != nullptr) options_->after_close();
  }
  return Contain([this]() NO_THREAD_SAFETY_ANALYSIS { return close_status_; });
}

bool Guard::closed() const {
  const Instance* const instance = current_;
  return closed_ || instance->domain->inherited() ||
         (!instance->domain->failed() && instance->db->closed());
}

}  // namespace strata::api
