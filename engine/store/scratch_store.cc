#include "engine/store/scratch_store.h"

#include <future>
#include <utility>

namespace strata::engine {
namespace {

constexpr uint64_t kScratchUnflushedBytes = 32 << 20;
constexpr uint64_t kScratchIndexBytes = 64 << 20;

template <typename Start>
Status AwaitDone(const Start& start) {
  // Shared, because the callback may still be returning when this has.
  const auto result = std::make_shared<std::promise<Status>>();
  std::future<Status> done = result->get_future();
  start([result](Status status) { result->set_value(std::move(status)); });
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
  return AwaitDone([this](const auto& done) { store_->Flush(done); });
}

Status ScratchStore::AwaitCompactions() {
  RETURN_IF_ERROR(AwaitDone([this](const auto& done) { store_->Flush(done); }));
  // One wait is limited, but a large compaction ends unless the disk is full.
  for (;;) {
    Status status =
        AwaitDone([this](const auto& done) { store_->AfterCompactions(done); });
    if (status.code() != Code::kUnavailable) return status;
    ASSIGN_OR_RETURN(const uint64_t free, env_->FreeBytes(directory_));
    if (free < kScratchUnflushedBytes)
      return ResourceExhaustedError("the disk is too full for the history");
  }
}

}  // namespace strata::engine
