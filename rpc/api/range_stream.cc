#include "rpc/api/range_stream.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "engine/key_value.h"
#include "engine/store/pinned_reader.h"
#include "node/expirer.h"
#include "node/limits/load/budget.h"
#include "node/limits/load/overdue_keys.h"
#include "node/state/convert.h"
#include "node/state/validate.h"
#include "rpc/api/encode.h"
#include "rpc/api/header.h"
#include "rpc/api/local_copy.h"
#include "rpc/api/unary.h"

namespace strata::rpc {
namespace {

// Limits of one piece; a single key-value may be larger. etcd's pieces are
// between half and twice --max-request-bytes.
constexpr int64_t kPieceKeys = 4096;
constexpr uint64_t kPieceBytes = 256 << 10;
// The work of one turn on the pool (see RangeScan): a whole piece, usually.
constexpr size_t kTurnWork = 3 * kPieceKeys;
// Half a piece, because a turn also takes the key-value that exceeds its work.
constexpr size_t kCuttingWork =
    kPieceBytes / 2 / engine::RangeScan::kBytesPerWork;
constexpr Duration kCompactionCheckInterval = std::chrono::milliseconds(100);

bool InKeyOrder(const etcdserverpb::RangeRequest& request) {
  return request.sort_target() == etcdserverpb::RangeRequest::KEY &&
         request.sort_order() != etcdserverpb::RangeRequest::DESCEND;
}

// How many keys like those of `piece` fill a piece. A scan selects keys before
// it knows the sizes of their values, and selecting kPieceKeys for each few
// large values would cost more than reading those.
int64_t KeysPerPiece(const RangeResult& piece) {
  uint64_t bytes = 1;
  for (const std::string_view kv : piece.kvs) bytes += kv.size();
  const auto keys =
      static_cast<int64_t>(kPieceBytes * piece.kvs.size() / bytes);
  return std::clamp<int64_t>(keys, 1, kPieceKeys);
}

class RangeStream : public StreamHandler,
                    public std::enable_shared_from_this<RangeStream> {
 public:
  RangeStream(node::Node* node, std::shared_ptr<node::ReadPool> pool,
              Loop* timer, std::shared_ptr<StreamSink> sink)
      : node_(node),
        pool_(std::move(pool)),
        timer_(timer),
        sink_(std::move(sink)),
        budget_(sink_->credentials().budget) {}

  bool OnMessage(std::string_view bytes) override {
    if (Status status = Take(bytes); !status.ok()) {
      sink_->Finish(status);
    } else if (request_.serializable()) {
      node_->expirer()->HoldsLocalReads() ? BeginAfterExpiry() : Begin();
    } else {
      node_->ReadIndex([self = shared_from_this()](const Status& read) {
        read.ok() ? self->BeginAfterExpiry() : self->sink_->Finish(read);
      });
    }
    return false;  // there is one request
  }
  void OnWritable() override { Wake(); }
  void OnReadsDone() override {}
  void OnDone() override {
    const MutexLock lock(&mutex_);
    over_ = true;
    if (!reading_) Release();
  }

 private:
  Status Take(std::string_view bytes) {
    RETURN_IF_ERROR(ParseRequest(bytes, &request_));
    RETURN_IF_ERROR(node::CheckRange(request_));
    listing_ = !InKeyOrder(request_);
    if (!listing_ ||
        request_.sort_order() == etcdserverpb::RangeRequest::NONE) {
      return Status::Ok();
    }
    return UnimplementedError(
        "RangeStream does not support custom sort orders");
  }

  void BeginAfterExpiry() {
    node_->expirer()->Await(
        request_, [self = shared_from_this()](const Status& expired) {
          expired.ok() ? self->Begin() : self->sink_->Finish(expired);
        });
  }

  void Begin() {
    {
      const MutexLock lock(&mutex_);
      begun_ = true;
    }
    Wake();
  }

  // Schedules a turn if none is scheduled, and the sink is writable or a
  // compaction waits for this stream.
  void Wake() {
    {
      const MutexLock lock(&mutex_);
      if (!begun_ || reading_ || over_) return;
      if (!sink_->Writable() && !DelaysCompaction()) return CheckLater();
      reading_ = true;
    }
    pool_->Add(budget_ == nullptr ? nullptr : budget_->account(),
               [self = shared_from_this()] {
                 self->TakeTurn();
                 return node::ReadPool::Next::kDone;
               });
  }

  void CheckLater() REQUIRES(mutex_) {
    if (reader_ == nullptr || std::exchange(checking_, true)) return;
    timer_->After(kCompactionCheckInterval, [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      {
        const MutexLock lock(&self->mutex_);
        self->checking_ = false;
      }
      self->Wake();
    });
  }

  bool DelaysCompaction() const {
    return reader_ != nullptr &&
           node_->store()->compact_revision() > reader_->compacted();
  }

  void Release() {
    scan_ = nullptr;
    reader_ = nullptr;
  }

  // This function and those below run on the pool, one at a time.
  void TakeTurn() {
    const StatusOr<bool> more = Continue();
    const bool through = !more.ok() || !*more;
    {
      const MutexLock lock(&mutex_);
      reading_ = false;
      over_ = over_ || through;
      if (over_) Release();
    }
    through ? sink_->Finish(more.status()) : Wake();
  }

  // Returns whether the first piece may be read.
  StatusOr<bool> Prepare() {
    if (reader_ == nullptr) {
      RETURN_IF_ERROR(CheckLocalCopy(*node_));
      RETURN_IF_ERROR(CheckAccess());
      reader_ = node_->store()->Pin();
      const std::optional<Timestamp> now = node_->expirer()->HideUntil();
      if (now.has_value() && request_.revision() <= 0)
        overdue_.emplace(reader_.get(), node::FromProto(request_).range, *now);
    }
    if (!overdue_) return true;
    size_t work = kTurnWork;
    ASSIGN_OR_RETURN(const bool found, overdue_->Step(&work));
    RETURN_IF_ERROR(Reserve(overdue_->memory_bytes()));
    return found;
  }

  // Returns whether more pieces follow.
  StatusOr<bool> Continue() {
    if (!first_read_ && scan_ == nullptr) {
      ASSIGN_OR_RETURN(const bool ready, Prepare());
      if (!ready) return true;
    }
    if (scan_ == nullptr) BeginScan();
    // This turn may be only for a compaction, which no longer waits.
    if (!listing_ && !DelaysCompaction() && !sink_->Writable()) return true;
    // A listed rest is cut into pieces by the work that a turn gets.
    const bool cutting = reader_ == nullptr;
    size_t work = cutting ? kCuttingWork : kTurnWork;
    if (listing_ && !cutting) {
      ASSIGN_OR_RETURN(const bool listed, scan_->Select(&work));
      RETURN_IF_ERROR(Reserve(scan_->memory_bytes()));
      if (listed) reader_ = nullptr;
      return true;
    }
    ASSIGN_OR_RETURN(const bool complete, scan_->Step(&work));
    if (!complete && !cutting) return true;
    RETURN_IF_ERROR(Reserve(scan_->memory_bytes() + scan_->bytes()));
    RangeResult piece = scan_->Take();
    piece.more = piece.more || !complete;
    if (complete) scan_ = nullptr;
    StatusOr<bool> more = SendPiece(std::move(piece));
    if (budget_ != nullptr)
      budget_->Settle(complete ? 0 : scan_->memory_bytes());
    return more;
  }

  Status Reserve(uint64_t bytes) {
    return budget_ == nullptr ? Status::Ok() : budget_->Reserve(bytes);
  }

  // How many more keys the limit allows, or 0 if there is no limit.
  int64_t Remaining() const {
    return request_.limit() > 0 ? request_.limit() - taken_ : 0;
  }

  void BeginScan() {
    RangeRequest request = NextPiece();
    if (first_read_ && DelaysCompaction()) {
      std::shared_ptr<engine::PinnedReader> later = node_->store()->Pin();
      listing_ = later->compacted() > request.revision;
      if (!listing_) reader_ = std::move(later);
    }
    if (listing_) {
      request.max_bytes = 0;
      request.limit = Remaining();
    }
    std::optional<Revision> current;
    if (overdue_ && !first_read_) current = reader_->revision();
    if (overdue_ && Remaining() > 0 && request.limit == Remaining()) {
      request.limit = overdue_->Widen(request.limit);
      if (!listing_) request.limit = std::min(request.limit, kPieceKeys);
    }
    reader_->CountRanges(1);
    scan_ = reader_->Scan(request, current);
  }

  // Returns whether more pieces follow. Rechecks access to the whole range.
  StatusOr<bool> SendPiece(RangeResult piece) {
    RETURN_IF_ERROR(CheckAccess());
    if (piece.more && !piece.kvs.empty()) {
      ASSIGN_OR_RETURN(const KeyValue last,
                       engine::DecodeKeyValue(piece.kvs.back()));
      if (!listing_) from_.assign(last.key).push_back('\0');
      piece_keys_ = KeysPerPiece(piece);
    }
    if (overdue_) RETURN_IF_ERROR(overdue_->Hide(Remaining(), &piece));
    if (!first_read_) {
      first_read_ = true;
      first_revision_ = piece.revision;
      count_ = piece.count;
    }
    taken_ += static_cast<int64_t>(piece.kvs.size());
    const bool limit_reached =
        request_.limit() > 0 && taken_ == request_.limit();
    if (piece.more && !limit_reached) {
      if (!piece.kvs.empty())
        sink_->Write(StreamMessage(EncodeRangePiece(piece, nullptr)));
      return true;
    }
    ResponseHeader header = CurrentHeader(node_);
    header.revision = first_revision_;
    piece.count = count_;
    sink_->Write(StreamMessage(EncodeRangePiece(piece, &header)));
    return false;
  }

  Status CheckAccess() const {
    ASSIGN_OR_RETURN(const node::Access access,
                     node_->auth()->AccessOf(sink_->credentials()));
    return access.CheckRead(
        {.key = request_.key(), .end = request_.range_end()});
  }

  RangeRequest NextPiece() const {
    RangeRequest piece = node::FromProto(request_);
    piece.max_bytes = kPieceBytes;
    piece.limit = request_.limit() > 0
                      ? std::min(request_.limit() - taken_, piece_keys_)
                      : piece_keys_;
    if (!first_read_) return piece;
    piece.range.key = from_;
    piece.uncounted = true;
    if (request_.revision() <= 0) piece.revision = first_revision_;
    return piece;
  }

  node::Node* const node_;
  const std::shared_ptr<node::ReadPool> pool_;
  Loop* const timer_;
  const std::shared_ptr<StreamSink> sink_;
  node::CallBudget* const budget_;  // lives as long as the sink; may be null
  etcdserverpb::RangeRequest request_;  // constant once parsed

  // Used by the turn while reading_ is set, otherwise under the mutex.
  std::shared_ptr<engine::PinnedReader>
      reader_;                               // null once the rest is listed
  std::unique_ptr<engine::RangeScan> scan_;  // of a piece, or of the whole rest
  bool listing_ = false;                     // it is of the whole rest
  std::optional<node::OverdueKeys> overdue_;  // that a standby hides
  bool first_read_ = false;
  Revision first_revision_;  // the store's revision at the first piece
  int64_t count_ = 0;
  std::string from_;                 // where the next piece begins
  int64_t taken_ = 0;                // key-values so far
  int64_t piece_keys_ = kPieceKeys;  // the limit of the next piece

  Mutex mutex_;
  bool begun_ GUARDED_BY(mutex_) = false;
  bool reading_ GUARDED_BY(mutex_) = false;
  bool checking_ GUARDED_BY(mutex_) = false;  // the timer is set
  bool over_ GUARDED_BY(mutex_) = false;
};

}  // namespace

StreamMethod RangeStreamMethod(node::Node* node,
                               std::shared_ptr<node::ReadPool> pool,
                               Loop* timer) {
  return {
      "/etcdserverpb.KV/RangeStream",
      [node, pool = std::move(pool), timer](std::shared_ptr<StreamSink> sink) {
        return std::make_shared<RangeStream>(node, pool, timer,
                                             std::move(sink));
      },
      /*is_bulk=*/true};
}

}  // namespace strata::rpc
