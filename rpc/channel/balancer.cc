#include "rpc/channel/balancer.h"

#include <chrono>
#include <optional>
#include <utility>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "rpc/api/method_table.h"
#include "rpc/channel/refusals.h"

namespace strata::client {
namespace {

// The interval and the time limit for retrying a read that a member could not
// serve. The limit allows for a leader election.
constexpr Duration kRepeatAfter = std::chrono::milliseconds(25);
constexpr Duration kRepeatFor = std::chrono::milliseconds(2500);
// A call may always log in this many times, and more within kRepeatFor.
constexpr int kLoginsMin = 3;
// A member whose queue is full refuses immediately.
constexpr Duration kRatePause = std::chrono::milliseconds(100);

// The call was not applied, and time will help. A lack of memory has another
// text, and the limit of leases has the same.
bool IsRateRefusal(std::string_view method, const Status& status) {
  return status == EtcdError(Reason::kTooManyRequests) &&
         !rpc::DescribeMethod(method).Has(rpc::kGrantsLease);
}

}  // namespace

Status ClosedError() { return Status(Code::kCanceled, "the client is closed"); }

// A call or stream to be sent to a member.
class Balancer::Task {
 public:
  Task(std::string_view m, const CallSettings& t, Time now)
      : method(m), settings(t), begun(now) {}
  virtual ~Task() = default;

  // Sends it to the member.
  virtual void Begin(Balancer* balancer, const CallHeaders& head) = 0;
  virtual void Fail(const Status& why) = 0;

  const std::string method;
  CallSettings settings;
  Time begun;  // of its timeout
  // For a call without a timeout, this limits each wait for its member to
  // become reachable. 0 means no limit.
  Duration member_timeout = {};
  uint64_t id = 0;
  Loop::TimerId timer = 0;
  std::shared_ptr<Member> only;    // null: any member
  std::shared_ptr<Member> member;  // serving it; null: waiting
  std::shared_ptr<Member> last;    // of the previous attempt
  uint64_t token_number = 0;       // of the token that it used
  int logins = 0;
};

class Balancer::SingleCall : public Task {
 public:
  SingleCall(std::string_view m, const CallSettings& t, Time now, std::string r,
             Done d)
      : Task(m, t, now), request(std::move(r)), done(std::move(d)) {}

  void Begin(Balancer* balancer, const CallHeaders& head) override {
    connection = member->connection;
    call = connection->Call(head, request, [balancer, id = id](CallEnd end) {
      balancer->Ended(id, std::move(end));
    });
  }
  void Fail(const Status& why) override {
    if (connection != nullptr) connection->Cancel(call);
    done(why);
  }

  const std::string request;
  const Done done;
  std::shared_ptr<Connection> connection;  // null: waiting
  Connection::CallId call = 0;
  Duration rate_waited = {};
};

// A stream that is waiting to be opened at a member.
class Balancer::Opening : public Task {
 public:
  Opening(std::string_view m, const CallSettings& t, Time now,
          BalancedStream* s)
      : Task(m, t, now), stream(s) {}

  void Begin(Balancer* balancer, const CallHeaders& head) override;
  void Fail(const Status& why) override;

  BalancedStream* const stream;
};

// A stream to any available member. Buffers its first writes until it has a
// member, and keeps them for a retry after a rejection.
class Balancer::BalancedStream : public Stream {
 public:
  BalancedStream(Balancer* balancer, std::shared_ptr<StreamReader> reader)
      : balancer_(balancer),
        balancer_token_(balancer->lifetime_.token()),
        reader_(std::move(reader)) {}
  ~BalancedStream() override {
    if (wire_ == nullptr && balancer_token_.alive()) balancer_->Remove(id);
  }

  bool Writable() const override {
    return wire_ != nullptr ? wire_->Writable() : early_.empty();
  }
  void Write(std::string message) override {
    if (wire_ != nullptr && !early_.empty()) ForgetWrites();
    if (repeatable_) early_.push_back(message);
    if (wire_ != nullptr) wire_->Write(std::move(message));
  }
  void EndWrites() override {
    writes_ended_ = true;
    if (wire_ != nullptr) wire_->EndWrites();
  }
  void ReadMore() override {
    if (wire_ != nullptr) wire_->ReadMore();
  }

  void Begin(Connection* connection, const CallHeaders& head) {
    opening_ = balancer_->Remove(id);
    wire_ = connection->Open(head, std::make_shared<Relay>(this));
    for (const std::string& message : early_) wire_->Write(message);
    if (writes_ended_) wire_->EndWrites();
  }
  const std::shared_ptr<StreamReader>& reader() const { return reader_; }

  uint64_t id = 0;  // of its task

 private:
  // Outlives the stream if the reader destroys that in a callback.
  struct Relay : StreamReader {
    explicit Relay(BalancedStream* s) : stream(s), reader(s->reader_) {}

    bool OnMessage(std::string_view bytes) override {
      stream->ForgetWrites();
      return reader->OnMessage(bytes);
    }
    void OnWritable() override { reader->OnWritable(); }
    void OnEnd(const Status& status) override {
      if (!stream->Reopen(status)) reader->OnEnd(status);
    }

    BalancedStream* const stream;
    const std::shared_ptr<StreamReader> reader;
  };

  void ForgetWrites() {
    repeatable_ = false;
    early_.clear();
  }

  bool Reopen(const Status& refusal) {
    if (!balancer_token_.alive()) return false;
    // Also prepares the next stream, if this one cannot be repeated.
    const auto delay = balancer_->Redirect(opening_.get(), refusal);
    if (!delay.has_value() || !repeatable_) return false;
    wire_ = nullptr;
    opening_->member = nullptr;
    id = balancer_->last_id_ + 1;
    balancer_->Add(std::move(opening_), *delay);
    return true;
  }

  Balancer* const balancer_;
  const Lifetime::Token balancer_token_;
  const std::shared_ptr<StreamReader> reader_;
  std::unique_ptr<Task> opening_;  // the balancer has it while wire_ is null
  std::unique_ptr<Stream> wire_;
  bool repeatable_ = true;  // early_ has all writes, and nothing has arrived
  std::vector<std::string> early_;
  bool writes_ended_ = false;
};

void Balancer::Opening::Begin(Balancer*, const CallHeaders& head) {
  CallHeaders without_end = head;
  without_end.timeout = Duration::zero();
  stream->Begin(member->connection.get(), without_end);
}

void Balancer::Opening::Fail(const Status& why) {
  // The reader may destroy the stream.
  const auto reader = stream->reader();
  reader->OnEnd(why);
}

StatusOr<std::unique_ptr<Balancer>> Balancer::New(const ClientOptions& options,
                                                  Loop* loop,
                                                  Connector* connector,
                                                  uint64_t random_seed) {
  std::unique_ptr<Balancer> balancer(
      new Balancer(options, loop, connector, random_seed));
  RETURN_IF_ERROR(balancer->members_.Set(options.endpoints));
  return balancer;
}

Balancer::Balancer(const ClientOptions& options, Loop* loop,
                   Connector* connector, uint64_t random_seed)
    : loop_(loop),
      call_timeout_(options.call_timeout),
      rate_limit_wait_(options.rate_limit_wait),
      members_(loop, connector, options, random_seed,
               [this] { PlaceWaiting(); }),
      login_(this, options, [this](const Status& s) { LoggedIn(s); }) {}

Balancer::~Balancer() { Balancer::Shutdown(); }

void Balancer::Shutdown() {
  lifetime_.End();
  while (!tasks_.empty()) Remove(tasks_.begin()->first)->Fail(ClosedError());
}

void Balancer::Call(std::string_view method, std::string request,
                    const CallSettings& settings, Done done) {
  auto call = std::make_unique<SingleCall>(method, settings, loop_->Now(),
                                           std::move(request), std::move(done));
  Duration& timeout = call->settings.timeout;
  if (timeout == Duration::zero()) timeout = call_timeout_;
  if (timeout == kNoTimeout) {
    timeout = Duration::zero();
    if (!settings.endpoint.empty() && call_timeout_ != kNoTimeout)
      call->member_timeout = call_timeout_;
  }
  Add(std::move(call));
}

std::unique_ptr<Stream> Balancer::Open(std::string_view method,
                                       const CallSettings& settings,
                                       std::shared_ptr<StreamReader> reader) {
  auto stream = std::make_unique<BalancedStream>(this, std::move(reader));
  auto opening =
      std::make_unique<Opening>(method, settings, loop_->Now(), stream.get());
  stream->id = last_id_ + 1;
  Add(std::move(opening));
  return stream;
}

void Balancer::Add(std::unique_ptr<Task> owned, Duration delay) {
  if (!lifetime_.alive()) return;
  Task* const task = owned.get();
  task->id = ++last_id_;
  tasks_.emplace(task->id, std::move(owned));
  if (!task->settings.endpoint.empty()) {
    auto named = members_.Named(task->settings.endpoint);
    if (!named.ok()) {
      loop_->Post(lifetime_.Guard([this, id = task->id, why = named.status()] {
        if (const auto wrong = Remove(id)) wrong->Fail(why);
      }));
      return;
    }
    task->only = *named;
  }
  if (task->settings.timeout > Duration::zero()) {
    task->timer = loop_->After(task->settings.timeout,
                               [this, id = task->id] { Expire(id); });
  }
  PlaceAfter(delay, task);
}

std::unique_ptr<Balancer::Task> Balancer::Remove(uint64_t id) {
  const auto found = tasks_.find(id);
  if (found == tasks_.end()) return nullptr;
  std::unique_ptr<Task> task = std::move(found->second);
  tasks_.erase(found);
  if (task->timer != 0) loop_->Cancel(task->timer);
  return task;
}

void Balancer::Place(Task* task) {
  const CallSettings& settings = task->settings;
  const bool limits_wait = task->member_timeout > Duration::zero();
  if (limits_wait && task->timer == 0) {
    task->timer = loop_->After(task->member_timeout,
                               [this, id = task->id] { Expire(id); });
  }
  if (settings.as == CallSettings::As::kUser && !login_.ready()) {
    waiting_.push_back(task->id);
    return login_.Begin();
  }
  task->member = members_.Pick(task->only, task->last);
  if (task->member == nullptr) {
    waiting_.push_back(task->id);
    return;
  }
  if (limits_wait) loop_->Cancel(std::exchange(task->timer, 0));
  task->last = task->member;
  CallHeaders head{.method = task->method,
                   .needs_leader = settings.needs_leader,
                   .timeout = settings.timeout,
                   .headers = &settings.headers};
  // Usually send the timeout unchanged: HPACK encodes a repeated header in one
  // byte.
  const Duration waited = loop_->Now() - task->begun;
  if (waited > kRepeatAfter / 2 && waited < settings.timeout) {
    head.timeout -= waited;
  }
  if (settings.as == CallSettings::As::kUser) head.token = login_.token();
  if (settings.as == CallSettings::As::kToken) head.token = settings.token;
  task->token_number = login_.number();
  task->Begin(this, head);
}

void Balancer::PlaceAfter(Duration delay, Task* task) {
  if (delay == Duration::zero()) return Place(task);
  loop_->After(delay, lifetime_.Guard([this, id = task->id] {
    const auto found = tasks_.find(id);
    if (found != tasks_.end()) Place(found->second.get());
  }));
}

void Balancer::PlaceWaiting() {
  for (const uint64_t id : std::exchange(waiting_, {})) {
    const auto found = tasks_.find(id);
    if (found != tasks_.end()) Place(found->second.get());
  }
}

void Balancer::LoggedIn(const Status& status) {
  if (status.ok()) return PlaceWaiting();
  // A wrong password fails all waiting calls that need the user's token.
  const Lifetime::Token token = lifetime_.token();
  for (const uint64_t id : std::exchange(waiting_, {})) {
    const auto found = tasks_.find(id);
    if (found == tasks_.end()) continue;
    if (found->second->settings.as != CallSettings::As::kUser) {
      waiting_.push_back(id);
      continue;
    }
    Remove(id)->Fail(status);
    if (!token.alive()) return;
  }
}

Status Balancer::ExpiredError(const Task& task) const {
  const Duration limit = std::max(task.settings.timeout, task.member_timeout);
  const auto seconds = std::chrono::duration<double>(
                           std::chrono::round<std::chrono::milliseconds>(limit))
                           .count();
  std::string time = std::to_string(seconds);
  time.erase(time.find_last_not_of('0') + 1);
  if (time.ends_with('.')) time.pop_back();
  if (task.member != nullptr) {
    return Status(Code::kDeadlineExceeded,
                  Format("no response within {} s", time));
  }
  const std::string why = members_.WhyNone(task.only);
  return UnavailableError(Format("no member was available within {} s{}", time,
                                 why.empty() ? "" : ": " + why))
      .WithReason(Reason::kNoMemberAvailable);
}

void Balancer::Expire(uint64_t id) {
  const auto task = Remove(id);
  if (task != nullptr) task->Fail(ExpiredError(*task));
}

std::optional<Duration> Balancer::Redirect(Task* task, const Status& refusal) {
  const bool in_time = loop_->Now() - task->begun <= kRepeatFor;
  if (IsLearnerRefusal(refusal)) {
    members_.Avoid(task->member.get());
    const bool has_choice = task->only == nullptr && endpoints().size() > 1;
    if (has_choice && in_time) return kRepeatAfter;
  } else if (IsTokenRefusal(refusal) &&
             task->settings.as == CallSettings::As::kUser &&
             login_.Drop(task->token_number)) {
    if (++task->logins <= kLoginsMin) return Duration::zero();
    if (in_time) return kRepeatAfter;
  }
  return std::nullopt;
}

std::optional<Duration> Balancer::RepeatAfter(SingleCall* call,
                                              const CallEnd& end) {
  const Status& status = end.answer.status();
  if (end.unserved) return Duration::zero();
  if (end.answered) {
    if (const auto delay = Redirect(call, status)) return delay;
  }
  if (status.code() != Code::kUnavailable) return std::nullopt;
  const bool had_no_leader =
      end.answered && status.reason() == Reason::kNoLeader;
  if (had_no_leader) members_.Avoid(call->member.get());
  // With needs_leader, a leaderless member rejects the call before executing
  // it.
  const bool unserved = had_no_leader && call->settings.needs_leader;
  const bool may_retry = call->settings.retry.value_or(
      rpc::DescribeMethod(call->method).Has(rpc::kRetry));
  if (!may_retry && !unserved) return std::nullopt;
  if (!end.answered) return kRepeatAfter;
  if (loop_->Now() - call->begun > kRepeatFor) return std::nullopt;
  return kRepeatAfter;
}

bool Balancer::WaitOutRate(SingleCall* call, const Status& refusal) {
  if (!IsRateRefusal(call->method, refusal)) return false;
  const Time now = loop_->Now();
  call->rate_waited += now - call->begun;
  if (call->rate_waited >= rate_limit_wait_) return false;
  call->begun = now;
  call->connection = nullptr;
  const Duration timeout = call->settings.timeout;
  Add(Remove(call->id), timeout > Duration::zero()
                            ? std::min(kRatePause, timeout / 4)
                            : kRatePause);
  return true;
}

void Balancer::Ended(uint64_t id, CallEnd end) {
  const auto found = tasks_.find(id);
  if (found == tasks_.end()) return;
  auto* const call = static_cast<SingleCall*>(found->second.get());
  if (!end.answer.ok()) {
    if (WaitOutRate(call, end.answer.status())) return;
    if (const auto after = RepeatAfter(call, end)) {
      call->connection = nullptr;
      return PlaceAfter(*after, call);
    }
  }
  const auto task = Remove(id);
  call->done(std::move(end.answer));
}

}  // namespace strata::client
