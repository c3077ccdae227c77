#include "engine/store/scratch_store.h"

#include <chrono>
#include <future>
#include <utility>

namespace strata::engine {
namespace {

constexpr uint64_t kScratchUnflushedBytes = 32 << 20;
constexpr uint64_t kScratchIndexBytes = 64 << 20;

constexpr std::chrono::seconds kFullDiskPatience{10};

// On a full disk the store retries without a limit, but a tool must end.
template <typename Start>
Status AwaitDone(Env* env, const std::string& directory, const Start& start) {
  // Shared, because the callback may still be returning when this has.
  const auto result = std::make_shared<std::promise<Status>>();
  std::future<Status> done = result->get_future();
  start([result](Status status) { result->set_value(std::move(status)); });
  while (done.wait_for(kFullDiskPatience) != std::future_status::ready) {
    ASSIGN_OR_RETURN(const uint64_t free, env->FreeBytes(directory));
    if (free < kScratchUnflushedBytes)
      return ResourceExhaustedError("the disk is too full for the new store");
  }
  return done.get();
}

}  // namespace

ScratchStore::~ScratchStore() {
  if (store_ != nullptr) store_->Close().IgnoreError();
}

Status ScratchStore::Open(std::unique_ptr<Backend> backend, Env* env,
                          const std::string& index_directory, Level level,
                          const WorkOptions& work) {
  StoreOptions options = {.level = level,
                          .compaction_batch = 20'000,
                          .index_file = {.env = env,
                                         .directory = index_directory,
                                         .resident_bytes = kScratchIndexBytes,
                                         .value_bytes = 0},
                          .flusher = loop_.get(),
                          .helper = loop_.get(),
                          // Flush and Close return the error.
                          .on_fatal = [](const Status&) {}};
  options.shrink.free_fraction = 1;
  env_ = env;
  directory_ = DirName(index_directory);
  ASSIGN_OR_RETURN(
      store_, OpenStore(std::move(backend), options, work, Logger::Null()));
  return Status::Ok();
}

Status ScratchStore::Close() { return std::exchange(store_, nullptr)->Close(); }

Status ScratchStore::EndEntry() {
  store_->EndEntry(store_->applied() + 1, Term(1));
  return FlushIfFull();
}

Status ScratchStore::FlushIfFull() {
  if (store_->memtable_bytes() <= kScratchUnflushedBytes) return Status::Ok();
  return AwaitDone(env_, directory_,
                   [this](const auto& done) { store_->Flush(done); });
}

Status ScratchStore::AwaitCompactions() {
  RETURN_IF_ERROR(AwaitDone(env_, directory_,
                            [this](const auto& done) { store_->Flush(done); }));
  // One wait is limited, but a large compaction ends.
  for (;;) {
    Status status = AwaitDone(env_, directory_, [this](const auto& done) {
      store_->AfterCompactions(done);
    });
    if (status.code() != Code::kUnavailable) return status;
  }
}

}  // namespace strata::engine
