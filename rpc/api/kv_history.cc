#include "rpc/api/kv_history.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/wire.h"
#include "engine/errors.h"
#include "engine/key_value.h"
#include "engine/keyspace/stamps.h"
#include "engine/stamp.h"
#include "engine/store/past_changes.h"
#include "engine/store/past_range.h"
#include "engine/store/past_reader.h"
#include "engine/store/pinned_reader.h"
#include "proto/kv.pb.h"
#include "rpc/api/encode.h"
#include "rpc/api/header.h"
#include "rpc/api/keep_call.h"
#include "server/errors.h"
#include "server/load/budget.h"
#include "server/state/convert.h"

namespace strata::rpc {
namespace {

// A page ends after this many bytes. The next one would read a revision again
// from its start, so a page ends inside a revision only at the second limit.
constexpr uint64_t kHistoryPageBytes = 256 << 10;
constexpr uint64_t kHistoryRevisionBytes = 16 << 20;
// These keep a call well within its client's timeout.
constexpr int kHistoryPageSlices = 1024;
constexpr int64_t kKeyHistoryPageChanges = 1024;

uint64_t HistoryBytesMax(const server::CallBudget* budget) {
  if (budget == nullptr || budget->account() == nullptr) {
    return kHistoryRevisionBytes;
  }
  return std::min(kHistoryRevisionBytes,
                  budget->account()->budget().limit() / 32);
}

// Builds one response. Used by one thread at a time.
class HistoryRead {
 public:
  HistoryRead(server::Node* node, std::string_view method,
              const HistoryCall& call, uint64_t max_bytes)
      : node_(node),
        store_(node->store()),
        method_(method),
        call_(call),
        max_bytes_(max_bytes) {}

  // Does a bounded amount of work. Returns true when the response is complete.
  StatusOr<bool> Step() {
    if (method_ == kChangesMethod) return ReadChanges();
    RETURN_IF_ERROR(method_ == kKeyHistoryMethod ? ReadKey()
                    : method_ == kGapsMethod     ? ReadGaps()
                                                 : ReadTime());
    return true;
  }
  std::string* response() { return &response_; }
  uint64_t bytes() const { return response_.size(); }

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
    ASSIGN_OR_RETURN(
        list.gaps,
        past.Gaps(engine::keep::KeySpan::Of({call_.key, call_.range_end}),
                  call_.after, max));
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
    return Status::Ok();
  }

  Status BeginChanges() {
    const Revision current = store_->revision();
    call_.after = std::max(call_.after, Revision(1));
    if (call_.until <= Revision()) call_.until = current;
    if (std::max(call_.after, call_.until) > current) {
      return errors::FutureRevision();
    }
    if (call_.after > call_.until) {
      return InvalidArgumentError(
          "ChangesOptions::after must not be greater than "
          "ChangesOptions::until");
    }
    RETURN_IF_ERROR(engine::CheckChangesAfter(
        *store_, {call_.key, call_.range_end}, call_.after));
    changes_.emplace(KeyRange{call_.key, call_.range_end}, call_.prev_kv,
                     engine::PastChanges::Position{call_.after, call_.taken});
    return Status::Ok();
  }

  StatusOr<bool> ReadChanges() {
    if (!changes_.has_value()) RETURN_IF_ERROR(BeginChanges());
    const engine::PastChanges::Position& at = changes_->position();
    if (at.after < call_.until) {
      RETURN_IF_ERROR(changes_->ReadSome(*store_, call_.until, Taker()));
    }
    if (at.after < call_.until && !full_ && ++slices_ < kHistoryPageSlices) {
      return false;
    }
    HistoryPage{.after = at.after, .taken = at.taken, .until = call_.until}
        .AppendPosition(&response_);
    return true;
  }

  engine::TakeChange Taker() {
    return [this](const engine::PastChange& change) {
      const bool continues = change.kv.mod_revision == last_;
      full_ =
          response_.size() >
          (continues ? max_bytes_ : std::min(max_bytes_, kHistoryPageBytes));
      if (!full_) Append(change);
      return !full_;
    };
  }

  void Append(const engine::PastChange& change) {
    using mvccpb::Event;
    std::string event;
    if (change.is_delete) {
      wire::AppendUint(&event, Event::kTypeFieldNumber, Event::DELETE);
    }
    wire::AppendBytes(&event, Event::kKvFieldNumber,
                      engine::EncodeKeyValue(change.kv));
    if (change.prev.has_value()) {
      wire::AppendBytes(&event, Event::kPrevKvFieldNumber,
                        engine::EncodeKeyValue(*change.prev));
    }
    AppendEventStamp(change.stamp, &event);
    if (change.deadline.has_value()) {
      wire::AppendInt(&event, kEventDeadlineField,
                      Duration(change.deadline->time_since_epoch()).count());
    }
    wire::AppendBytes(&response_, 1, event);
    last_ = change.kv.mod_revision;
  }

  const server::Node* const node_;
  const engine::Store* const store_;
  const std::string_view method_;
  HistoryCall call_;
  const uint64_t max_bytes_;

  std::optional<engine::PastChanges> changes_;
  int slices_ = 0;
  bool full_ = false;
  Revision last_;  // of the last change in the response
  std::string response_;
};

// Like HistoryRead.
class KeptRangeRead {
 public:
  KeptRangeRead(server::Node* node, const RangeRequest& request)
      : node_(node), range_(request) {}

  StatusOr<bool> Step() {
    ASSIGN_OR_RETURN(const bool done, range_.Step(*node_->store()->Pin()));
    if (done)
      response_ = EncodeRangeResponse(CurrentHeader(node_), range_.Take());
    return done;
  }
  std::string* response() { return &response_; }
  uint64_t bytes() const {
    return range_.bytes() + range_.keys() * sizeof(std::string);
  }

 private:
  server::Node* const node_;
  engine::PastRange range_;
  std::string response_;
};

RangeRequest WithOwnFields(const etcdserverpb::RangeRequest& request) {
  RangeRequest range = server::FromProto(request);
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

StatusOr<server::Access> AccessToHistory(server::Node* node,
                                         const server::Credentials& credentials,
                                         std::string_view method,
                                         const HistoryCall& call) {
  ASSIGN_OR_RETURN(server::Access access, node->auth()->AccessOf(credentials));
  if (method == kRevisionAtMethod) return access;
  if (call.key.empty()) return errors::EmptyKey();
  RETURN_IF_ERROR(access.CheckRead(
      {call.key, method == kKeyHistoryMethod ? "" : call.range_end}));
  return access;
}

template <typename Read>
StatusOr<bool> ChargedHistoryStep(Read* read, server::CallBudget* budget) {
  if (budget == nullptr) return read->Step();
  if (budget->cancelled()) return Status(Code::kCanceled, "context canceled");
  ASSIGN_OR_RETURN(const bool complete, read->Step());
  const uint64_t cost = budget->CostOf(read->bytes(), /*keys=*/0);
  RETURN_IF_ERROR(budget->CheckSize(cost));
  RETURN_IF_ERROR(budget->Reserve(cost));
  return complete;
}

// `read` is shared only because a std::function must be copyable.
template <typename Read>
void RunInSlices(server::Node* node, server::ReadPool* pool,
                 server::CallBudget* budget, const std::shared_ptr<Read>& read,
                 const server::Access& checked, const Reply& reply) {
  using Next = server::ReadPool::Next;
  pool->Add(budget == nullptr ? nullptr : budget->account(),
            [node, budget, read, checked, reply] {
              if (budget != nullptr && !budget->cancelled() &&
                  read->bytes() == 0 && !budget->WithinShare()) {
                return Next::kWait;
              }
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

void AnswerHistory(server::Node* node, server::ReadPool* pool,
                   const server::Credentials& credentials,
                   std::string_view method, const HistoryCall& call,
                   const Reply& reply) {
  const auto access = AccessToHistory(node, credentials, method, call);
  if (!access.ok()) return reply(access.status());
  RunInSlices(node, pool, credentials.budget,
              std::make_shared<HistoryRead>(
                  node, method, call, HistoryBytesMax(credentials.budget)),
              *access, reply);
}

void AnswerKeptRange(server::Node* node, server::ReadPool* pool,
                     const server::Credentials& credentials,
                     const etcdserverpb::RangeRequest& request,
                     const Reply& reply) {
  const auto access =
      AccessToHistory(node, credentials, kKeptRangeMethod,
                      {.key = request.key(), .range_end = request.range_end()});
  if (!access.ok()) return reply(access.status());
  RunInSlices(node, pool, credentials.budget,
              std::make_shared<KeptRangeRead>(node, WithOwnFields(request)),
              *access, reply);
}

}  // namespace strata::rpc
