#include "rpc/api/snapshot_stream.h"

#include <chrono>
#include <memory>
#include <utility>

#include "base/long_step.h"
#include "base/mutex.h"
#include "base/wire.h"
#include "engine/meta.h"
#include "rpc/api/header.h"
#include "rpc/api/local_copy.h"
#include "snapshot/db_snapshot.h"

namespace strata::rpc {
namespace {

// etcd's blob size, which tools that show progress expect.
constexpr size_t kBlobBytes = 32 << 10;
constexpr auto kPatience = std::chrono::minutes(1);

class SnapshotStream : public StreamHandler,
                       public std::enable_shared_from_this<SnapshotStream> {
 public:
  SnapshotStream(node::Node* node, Loop* copier, bool linearizable,
                 Logger* logger, std::shared_ptr<StreamSink> sink)
      : node_(node),
        copier_(copier),
        linearizable_(linearizable),
        logger_(logger),
        sink_(std::move(sink)) {}

  bool OnMessage(std::string_view) override {
    const auto start = [self = shared_from_this()](const Status& current) {
      if (!current.ok()) return self->sink_->Finish(current);
      self->copier_->Post([self] { self->Copy(); });
    };
    linearizable_ ? node_->ReadIndex(start) : start(Status::Ok());
    return false;  // there is one request
  }
  void OnWritable() override { Wake(); }
  void OnReadsDone() override {}
  void OnDone() override {
    {
      const MutexLock lock(&mutex_);
      over_ = true;
    }
    Wake();
  }

 private:
  void Wake() {
    const MutexLock lock(&mutex_);
    wake_.NotifyAll();
  }

  void Copy() {
    if (const Status usable = CheckLocalCopy(*node_); !usable.ok()) {
      return sink_->Finish(usable);
    }
    const engine::BackendSizes sizes = node_->store()->Sizes();
    expected_bytes_ = sizes.file_bytes + sizes.saved_bytes;
    // etcdctl 3.6 and later prints the storage version.
    const auto storage = node_->store()->Get(engine::Table::kMeta,
                                             engine::meta::kStorageVersion);
    if (storage.ok() && *storage) storage_version_ = **storage;
    const auto database = [this](const snapshot::ByteSink& sink) {
      return node_->store()->WriteSnapshot(sink);
    };
    LongStep step(logger_, "sending a backup", LongStep::Unit::kBytes,
                  expected_bytes_);
    Status status =
        snapshot::StreamDbSnapshot(database, [&](std::string_view piece) {
          step.Set(sent_bytes_);
          return Send(piece);
        });
    sink_->Finish(status);
  }

  // On the copier.
  Status Send(std::string_view bytes) {
    if (bytes.empty()) return AwaitRoom();  // fails if the client has left
    while (!bytes.empty()) {
      RETURN_IF_ERROR(AwaitRoom());
      const std::string_view piece = bytes.substr(0, kBlobBytes);
      bytes.remove_prefix(piece.size());
      sent_bytes_ += piece.size();
      sink_->Write(StreamMessage(EncodeResponse(piece)));
    }
    return Status::Ok();
  }

  // Copies the blob once; a protobuf message would do it twice.
  std::string EncodeResponse(std::string_view blob) const {
    using Proto = etcdserverpb::SnapshotResponse;
    constexpr size_t kFieldHeadsBytes = 32;
    std::string out;
    out.reserve(blob.size() + storage_version_.size() + kFieldHeadsBytes);
    if (expected_bytes_ > sent_bytes_) {
      wire::AppendUint(&out, Proto::kRemainingBytesFieldNumber,
                       expected_bytes_ - sent_bytes_);
    }
    wire::AppendBytes(&out, Proto::kBlobFieldNumber, blob);
    if (!storage_version_.empty())
      wire::AppendBytes(&out, Proto::kVersionFieldNumber, storage_version_);
    return out;
  }

  Status AwaitRoom() {
    const MutexLock lock(&mutex_);
    const Time deadline = copier_->Now() + kPatience;
    bool in_time = true;
    while (!over_ && !sink_->Writable()) {
      if (!in_time) {
        return UnavailableError(
            "the client read no snapshot data for one minute");
      }
      in_time = wake_.WaitFor(&mutex_, deadline - copier_->Now());
    }
    if (over_) return Status(Code::kCanceled, "the client disconnected");
    return Status::Ok();
  }

  node::Node* const node_;
  Loop* const copier_;
  const bool linearizable_;
  Logger* const logger_;
  const std::shared_ptr<StreamSink> sink_;
  // Bound to copier_.
  uint64_t expected_bytes_ = 0;
  uint64_t sent_bytes_ = 0;
  std::string storage_version_;  // from 3.6 on

  Mutex mutex_;
  CondVar wake_;
  bool over_ GUARDED_BY(mutex_) = false;
};

}  // namespace

StreamMethod SnapshotMethod(node::Node* node, Loop* copier, bool linearizable,
                            Logger* logger) {
  return {
      "/etcdserverpb.Maintenance/Snapshot",
      [node, copier, linearizable, logger](std::shared_ptr<StreamSink> sink) {
        return std::make_shared<SnapshotStream>(node, copier, linearizable,
                                                logger, std::move(sink));
      },
      /*is_bulk=*/true};
}

}  // namespace strata::rpc
