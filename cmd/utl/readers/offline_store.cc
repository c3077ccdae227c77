#include "cmd/utl/readers/offline_store.h"

#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/mutex.h"
#include "engine/backends/btree_backend.h"
#include "engine/backends/forwarding_backend.h"
#include "engine/meta.h"

namespace strata::utl {
namespace {

// Reads from the file but drops all writes. A compaction that a crash
// interrupted is then finished only in the store's memory.
class FrozenBackend : public engine::ForwardingBackend {
 public:
  using ForwardingBackend::ForwardingBackend;

  Status Write(const engine::Batch& /*batch*/) override { return Status::Ok(); }
  Status WriteParts(const Parts& next) override {
    engine::Batch part;
    for (bool more = true; more; part.Clear()) {
      ASSIGN_OR_RETURN(more, next(&part));
    }
    return Status::Ok();
  }
  bool streams_parts() const override { return true; }
  Status Sync() override { return Status::Ok(); }
};

StatusOr<std::optional<uint64_t>> MetaNumber(const engine::View& view,
                                             std::string_view name) {
  ASSIGN_OR_RETURN(const auto value, view.Get(engine::Table::kMeta, name));
  if (!value || value->size() != sizeof(uint64_t)) {
    return std::optional<uint64_t>();
  }
  return std::optional<uint64_t>(LoadBig64(value->data()));
}

// Unless `wanted` is set, infers the level from the records each release added.
StatusOr<Level> LevelOf(const engine::View& view, const std::string& wanted) {
  if (!wanted.empty()) return Level::Parse(wanted);
  ASSIGN_OR_RETURN(const auto version, view.Get(engine::Table::kMeta,
                                                engine::meta::kStorageVersion));
  if (version) return Level::OfClusterVersion(*version);
  ASSIGN_OR_RETURN(const auto term, MetaNumber(view, engine::meta::kTerm));
  return term ? Level::V3_5() : Level::V3_4();
}

}  // namespace

// The result that the flusher passes to the thread waiting in Compact().
struct OfflineStore::Outcome {
  Mutex mutex;
  CondVar changed;
  std::optional<Status> status GUARDED_BY(mutex);

  void Set(const Status& result) {
    MutexLock lock(&mutex);
    if (!status) status = result;
    changed.NotifyAll();
  }
  Status Wait() {
    MutexLock lock(&mutex);
    while (!status.has_value()) changed.Wait(&mutex);
    return *status;
  }
};

OfflineStore::OfflineStore() : outcome_(std::make_unique<Outcome>()) {}

OfflineStore::~OfflineStore() {
  // Compact() reports write failures.
  if (store_ != nullptr && !closed_) store_->Close().IgnoreError();
}

StatusOr<std::unique_ptr<OfflineStore>> OfflineStore::Open(
    const Context& context, const std::string& path, const std::string& level,
    Use use) {
  BtreeOptions btree;
  btree.read_only = use == Use::kRead;
  btree.initial_mmap_bytes = 0;
  if (!context.env->Exists(path))
    return NotFoundError(Format("{}: no such file", path));
  ASSIGN_OR_RETURN(
      std::unique_ptr<engine::Backend> backend,
      engine::OpenBtreeBackend(context.env, path, btree, Logger::Null()));
  std::unique_ptr<OfflineStore> offline(new OfflineStore());
  engine::StoreOptions options;
  {
    ASSIGN_OR_RETURN(const auto view, backend->NewView());
    ASSIGN_OR_RETURN(options.level, LevelOf(*view, level));
    ASSIGN_OR_RETURN(const auto term, MetaNumber(*view, engine::meta::kTerm));
    offline->term_ = Term(term.value_or(0));
  }
  if (use == Use::kRead) {
    backend = std::make_unique<FrozenBackend>(std::move(backend));
  }
  offline->flusher_ = NewThreadedLoop("flusher");
  options.flusher = offline->flusher_.get();
  options.on_fatal = [outcome = offline->outcome_.get()](const Status& status) {
    outcome->Set(status);
  };
  ASSIGN_OR_RETURN(
      offline->store_,
      engine::Store::Open(std::move(backend), options, Logger::Null()));
  return offline;
}

Status OfflineStore::Compact(Revision revision) {
  Outcome* const outcome = outcome_.get();
  RETURN_IF_ERROR(
      store_->Compact(revision, [outcome] { outcome->Set(Status::Ok()); }));
  // The compaction's record must belong to an entry, so reuse the last one.
  store_->EndEntry(store_->applied(), term_);
  RETURN_IF_ERROR(outcome->Wait());
  closed_ = true;
  return store_->Close();
}

}  // namespace strata::utl
