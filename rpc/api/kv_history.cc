#include "rpc/api/kv_history.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/wire.h"
#include "engine/errors.h"
#include "engine/history/read/past_changes.h"
#include "engine/history/read/past_range.h"
#include "engine/history/read/past_reader.h"
#include "engine/key_value.h"
#include "engine/read/stamps.h"
#include "engine/stamp.h"
#include "engine/store/pinned_reader.h"
#include "node/common/errors.h"
#include "node/limits/load/budget.h"
#include "node/proto/kv.pb.h"
#include "node/state/convert.h"
#include "rpc/api/deadline_call.h"
#include "rpc/api/encode.h"
#include "rpc/api/header.h"
#include "rpc/api/keep_call.h"
#include "rpc/api/method_table.h"

namespace strata::rpc {
namespace {

// A page ends after this many bytes. The next one would read a revision again
// from its start, so a page ends inside a revision only at the second limit.
constexpr uint64_t kHistoryPageBytes = 256 << 10;
constexpr uint64_t kHistoryRevisionBytes = 16 << 20;
// These keep a call well within its client's timeout.
constexpr int kHistoryPageSlices = 1024;
constexpr int64_t kKeyHistoryPageChanges = 1024;
// For the numbers and names of an event, and the position after it.
constexpr uint64_t kEventOverheadBytes = 1024;

uint64_t HistoryBytesMax(const node::CallBudget* budget) {
  if (budget == nullptr || budget->account() == nullptr) {
    return kHistoryRevisionBytes;
  }
  return std::min(kHistoryRevisionBytes,
                  budget->account()->budget().limit() / 32);
}

// Reserves memory for a response and for what is held while it is built.
Status ChargeHistory(node::CallBudget* budget, uint64_t response_bytes,
                     uint64_t held_bytes = 0) {
  if (budget == nullptr) return Status::Ok();
  const uint64_t cost = budget->CostOf(response_bytes, /*keys=*/0) + held_bytes;
  RETURN_IF_ERROR(budget->CheckSize(cost));
  return budget->Reserve(cost);
}

// Builds one response. Used by one thread at a time.
class HistoryRead {
 public:
  HistoryRead(node::Node* node, std::string_view method, HistoryCall call,
              node::CallBudget* budget)
      : node_(node),
        store_(node->store()),
        method_(method),
        call_(std::move(call)),
        budget_(budget),
        max_bytes_(HistoryBytesMax(budget)) {}

  // Does a bounded amount of work. Returns true when the response is complete.
  StatusOr<bool> Step() {
    if (method_ == kChangesMethod) return ReadChanges();
    if (method_ == kPurgedMethod) {
      response_ = wire::Encode(PurgedRevisionResponse{
          engine::KeptState(*store_->Pin()->keyspace()).purged()});
      return true;
    }
    RETURN_IF_ERROR(method_ == kKeyHistoryMethod ? ReadKey()
                    : method_ == kGapsMethod     ? ReadGaps()
                                                 : ReadTime());
    return true;
  }
  std::string* response() { return &response_; }

 private:
  Status ReadTime() {
    const Timestamp time = engine::TimestampOf(call_.time_nanos);
    ASSIGN_OR_RETURN(const engine::TimeBounds bounds,
                     engine::BoundsAt(*store_->Pin()->keyspace(), time,
                                      node_->CheckedWallNow()));
    response_ = EncodeTimeBounds(bounds);
    return Status::Ok();
  }

  Status ReadGaps() {
    const auto reader = store_->Pin();
    engine::PastReader past(*reader);
    GapList list = {.oldest =
                        past.kept().used() ? past.kept().oldest() : Revision()};
    const size_t max =
        call_.limit > 0 ? std::min<size_t>(call_.limit, kGapsMax) : kGapsMax;
    ASSIGN_OR_RETURN(list.gaps,
                     past.Gaps(KeyBounds::Of({call_.key, call_.range_end}),
                               call_.after, max, call_.until));
    response_ = list.Encode();
    return Status::Ok();
  }

  Status ReadKey() {
    const int64_t max = call_.limit > 0
                            ? std::min(call_.limit, kKeyHistoryPageChanges)
                            : kKeyHistoryPageChanges;
    ASSIGN_OR_RETURN(const Revision rest,
                     engine::ReadKeyHistory(*store_, call_.key, call_.until,
                                            static_cast<size_t>(max), Taker()));
    HistoryPage{.until = rest}.AppendPosition(&response_);
    return refusal_;
  }

  Status BeginChanges() {
    start_ = {call_.after, call_.until, call_.reverse, call_.taken};
    RETURN_IF_ERROR(start_.ResumeAt(call_.page_token));
    RETURN_IF_ERROR(start_.Resolve(store_->revision()));
    changes_.emplace(
        KeyRange{call_.key, call_.range_end}, call_.selection, start_,
        [this](size_t bytes) {
          return bytes <= max_bytes_ &&
                 ChargeHistory(budget_, response_.size(), bytes).ok();
        });
    return Status::Ok();
  }

  StatusOr<bool> ReadChanges() {
    if (!changes_.has_value()) RETURN_IF_ERROR(BeginChanges());
    const Status read = changes_->ReadSome(*store_, Taker());
    // The changes before a gap are sent, and the next page reports it.
    if (events_ == 0 || read.reason() != Reason::kCompacted)
      RETURN_IF_ERROR(read);
    RETURN_IF_ERROR(refusal_);
    const engine::ChangePosition at = changes_->position();
    if (read.ok() && !at.done() && !full_ && !ReachedLimit() &&
        (at == start_ || ++slices_ < kHistoryPageSlices)) {
      RETURN_IF_ERROR(
          ChargeHistory(budget_, response_.size(), changes_->memory_bytes()));
      return false;
    }
    HistoryPage{.after = at.after,
                .taken = at.taken,
                .until = at.until,
                .selected = true,
                .next_page_token = at.done() ? "" : at.Token()}
        .AppendPosition(&response_);
    return true;
  }

  bool ReachedLimit() const {
    return call_.limit > 0 && events_ >= call_.limit;
  }

  engine::TakeChange Taker() {
    return [this](const engine::PastChange& change) {
      full_ = !MakeRoomFor(change);
      if (!full_) Append(change);
      return !full_;
    };
  }

  bool MakeRoomFor(const engine::PastChange& change) {
    const bool continues = change.kv.mod_revision == last_;
    if (ReachedLimit() ||
        response_.size() >
            (continues ? max_bytes_ : std::min(max_bytes_, kHistoryPageBytes)))
      return false;
    const Status charged =
        ChargeHistory(budget_,
                      response_.size() + kEventOverheadBytes +
                          2 * change.kv.key.size() + change.kv.value.size() +
                          (change.prev ? change.prev->value.size() : 0),
                      changes_ ? changes_->memory_bytes() : 0);
    if (events_ == 0) refusal_ = charged;
    return charged.ok();
  }

  void Append(const engine::PastChange& change) {
    using mvccpb::Event;
    HistoryEvent event = {.type = change.is_delete ? Event::DELETE : Event::PUT,
                          .kv = engine::EncodeKeyValue(change.kv),
                          .sequence = change.sequence,
                          .ends_revision = change.ends_revision};
    if (change.prev) event.prev_kv = engine::EncodeKeyValue(*change.prev);
    if (change.stamp.known()) event.stamp = change.stamp;
    if (change.deadline) {
      event.deadline_nanos =
          Duration(change.deadline->time_since_epoch()).count();
    }
    wire::AppendBytes(&response_, 1, wire::Encode(event));
    last_ = change.kv.mod_revision;
    ++events_;
  }

  const node::Node* const node_;
  const engine::Store* const store_;
  const std::string_view method_;
  const HistoryCall call_;
  node::CallBudget* const budget_;
  const uint64_t max_bytes_;

  engine::ChangePosition start_;
  std::optional<engine::PastChanges> changes_;
  int slices_ = 0;
  int64_t events_ = 0;
  bool full_ = false;
  Status refusal_;  // if not even the first change fits the budget
  Revision last_;   // of the last change in the response
  std::string response_;
};

// Like HistoryRead.
class KeptRangeRead {
 public:
  KeptRangeRead(node::Node* node, const RangeRequest& request,
                node::CallBudget* budget)
      : node_(node), range_(request, [budget](uint64_t bytes, uint64_t keys) {
          return ChargeHistory(budget, bytes,
                               bytes + keys * sizeof(std::string));
        }) {}

  StatusOr<bool> Step() {
    ASSIGN_OR_RETURN(const bool done, range_.Step(*node_->store()->Pin()));
    if (done)
      response_ = EncodeRangeResponse(CurrentHeader(node_), range_.Take());
    return done;
  }
  std::string* response() { return &response_; }

 private:
  node::Node* const node_;
  engine::PastRange range_;
  std::string response_;
};

// Likewise.
class DeadlinesRead {
 public:
  DeadlinesRead(node::Node* node, std::vector<std::string_view> keys,
                Revision revision)
      : node_(node), keys_(std::move(keys)), revision_(revision) {}

  StatusOr<bool> Step() {
    const auto reader = node_->store()->Pin();
    RETURN_IF_ERROR(
        engine::ReadPastDeadlines(*reader, keys_, revision_, &deadlines_));
    if (!reader->has_deadlines()) deadlines_.resize(keys_.size());
    if (deadlines_.size() < keys_.size()) return false;
    response_ = EncodeRangeResponse(CurrentHeader(node_), {});
    for (const std::optional<Timestamp>& deadline : deadlines_) {
      wire::AppendInt(
          &response_, kDeadlineField,
          deadline ? Duration(deadline->time_since_epoch()).count() : 0);
    }
    if (!reader->has_deadlines())
      wire::AppendUint(&response_, kNoDeadlinesField, 1);
    return true;
  }
  std::string* response() { return &response_; }

 private:
  node::Node* const node_;
  const std::vector<std::string_view> keys_;
  const Revision revision_;
  std::vector<std::optional<Timestamp>> deadlines_;
  std::string response_;
};

RangeRequest WithOwnFields(const etcdserverpb::RangeRequest& request) {
  RangeRequest range = node::FromProto(request);
  const auto& fields =
      etcdserverpb::RangeRequest::GetReflection()->GetUnknownFields(request);
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.type() != google::protobuf::UnknownField::TYPE_VARINT) continue;
    if (field.number() == int{kUncountedField})
      range.uncounted = field.varint() != 0;
    if (field.number() == int{kMaxBytesField}) range.max_bytes = field.varint();
  }
  return range;
}

StatusOr<node::Access> AccessToHistory(node::Node* node,
                                       const node::Credentials& credentials,
                                       std::string_view method,
                                       const HistoryCall& call) {
  ASSIGN_OR_RETURN(node::Access access, node->auth()->AccessOf(credentials));
  const MethodInfo& info = DescribeMethod(method);
  if (info.Has(kIgnoresRange)) return access;
  if (call.key.empty()) return errors::EmptyKey();
  RETURN_IF_ERROR(access.CheckRead(
      {call.key, info.Has(kIgnoresRangeEnd) ? "" : call.range_end}));
  return access;
}

template <typename Read>
StatusOr<bool> ChargedHistoryStep(Read* read, node::CallBudget* budget) {
  if (budget == nullptr) return read->Step();
  if (budget->cancelled()) return Status(Code::kCanceled, "context canceled");
  ASSIGN_OR_RETURN(const bool complete, read->Step());
  RETURN_IF_ERROR(ChargeHistory(budget, read->response()->size()));
  return complete;
}

// `read` is shared only because a std::function must be copyable.
template <typename Read>
void RunInSlices(node::Node* node, node::ReadPool* pool,
                 node::CallBudget* budget, const std::shared_ptr<Read>& read,
                 const node::Access& checked, const Reply& reply) {
  using Next = node::ReadPool::Next;
  pool->Add(budget == nullptr ? nullptr : budget->account(),
            [node, budget, read, checked, reply, begun = false]() mutable {
              if (budget != nullptr && !budget->cancelled() && !begun &&
                  !budget->WithinShare()) {
                return Next::kWait;
              }
              begun = true;
              const auto complete = ChargedHistoryStep(read.get(), budget);
              if (complete.ok() && !*complete) return Next::kMore;
              const Status status = complete.ok()
                                        ? node->auth()->CheckUnchanged(checked)
                                        : complete.status();
              reply(status.ok() ? std::move(*read->response())
                                : StatusOr<std::string>(status));
              return Next::kDone;
            });
}

}  // namespace

void AnswerHistory(node::Node* node, node::ReadPool* pool,
                   const node::Credentials& credentials,
                   std::string_view method, const HistoryCall& call,
                   const Reply& reply) {
  const auto access = AccessToHistory(node, credentials, method, call);
  if (!access.ok()) return reply(access.status());
  RunInSlices(
      node, pool, credentials.budget,
      std::make_shared<HistoryRead>(node, method, call, credentials.budget),
      *access, reply);
}

void AnswerKeptRange(node::Node* node, node::ReadPool* pool,
                     const node::Credentials& credentials,
                     const etcdserverpb::RangeRequest& request,
                     const Reply& reply) {
  const auto access =
      AccessToHistory(node, credentials, kKeptRangeMethod,
                      {.key = request.key(), .range_end = request.range_end()});
  if (!access.ok()) return reply(access.status());
  RunInSlices(node, pool, credentials.budget,
              std::make_shared<KeptRangeRead>(node, WithOwnFields(request),
                                              credentials.budget),
              *access, reply);
}

void AnswerDeadlines(node::Node* node, node::ReadPool* pool,
                     const node::Credentials& credentials,
                     std::vector<std::string_view> keys, Revision revision,
                     const Reply& reply) {
  const auto access = node->auth()->AccessOf(credentials);
  if (!access.ok()) return reply(access.status());
  if (keys.size() > kMaxDeadlineKeys || revision <= Revision()) {
    return reply(InvalidArgumentError(
        Format("a request for deadlines needs a revision, and at most {} keys",
               kMaxDeadlineKeys)));
  }
  for (const std::string_view key : keys) {
    Status allowed =
        key.empty() ? errors::EmptyKey() : access->CheckRead({.key = key});
    if (!allowed.ok()) return reply(std::move(allowed));
  }
  RunInSlices(node, pool, credentials.budget,
              std::make_shared<DeadlinesRead>(node, std::move(keys), revision),
              *access, reply);
}

}  // namespace strata::rpc
