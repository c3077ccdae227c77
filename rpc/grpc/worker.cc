#include "rpc/grpc/worker.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/host/descriptors.h"
#include "base/limits.h"
#include "node/common/errors.h"

namespace strata::rpc {
namespace {

// With more calls than this being served, the poller batches the responses.
constexpr int kServedDirectly = 2;
// The poller also batches stream messages that are less than this apart.
constexpr Duration kBurst = std::chrono::microseconds(50);
constexpr size_t kReadBytes = 64 << 10;
constexpr int kSocketEvents = 64;
// During shutdown, a worker checks this often whether all output was sent.
constexpr int kStoppingPollMs = 5;

Status StoppedError() {
  return UnavailableError("etcdserver: server stopped")
      .WithReason(Reason::kStopped);
}

}  // namespace

GrpcWorker::GrpcWorker(GrpcShared* shared)
    : shared_(shared),
      buffer_(std::make_unique<char[]>(kReadBytes)),
      turns_(shared->options.poller_check_interval) {}

GrpcWorker::~GrpcWorker() {
  if (epoll_ >= 0) close(epoll_);
  if (wake_ >= 0) close(wake_);
}

Status GrpcWorker::Open() {
  const StandardDescriptorGuard guard;
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  if (epoll_ < 0) return ErrnoError("epoll_create1", errno);
  wake_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (wake_ < 0) return ErrnoError("eventfd", errno);
  epoll_event event = {.events = EPOLLIN | EPOLLET, .data = {.ptr = nullptr}};
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_, &event) != 0) {
    return ErrnoError("epoll_ctl", errno);
  }
  return Status::Ok();
}

void GrpcWorker::Run(Loop* poller, Loop* standby) {
  clock_ = poller;
  turns_.Start(poller, standby, [this](uint64_t turn) { Poll(turn); });
}

// --- Requests from other threads ---

template <typename Fill>
void GrpcWorker::Leave(const Fill& fill) {
  {
    const MutexLock lock(&mail_mutex_);
    fill(&mail_);
  }
  // Wake the poller only once: it stays awake until it has checked its mail.
  if (!awake_.exchange(true)) eventfd_write(wake_, 1);
}

void GrpcWorker::Adopt(GrpcSocket socket) {
  Leave([&](Mail* mail) { mail->sockets.push_back(std::move(socket)); });
}

void GrpcWorker::FinishStreams() {
  Leave([&](Mail* mail) {
    mail->tasks.push_back([this] {
      finish_streams_ = true;
      for (const auto& [key, stream] : streams_) {
        stream.call->connection()->End(stream.call.get(), StoppedError());
      }
    });
  });
}

void GrpcWorker::FinishStreamsForLeader() {
  Leave([&](Mail* mail) {
    mail->tasks.push_back([this] {
      for (const auto& [key, stream] : streams_) {
        if (!stream.call->head().asks_for_leader) continue;
        stream.call->connection()->End(stream.call.get(), errors::NoLeader());
      }
    });
  });
}

void GrpcWorker::Shutdown(Duration grace) {
  Leave([&](Mail* mail) {
    mail->tasks.push_back([this, grace] {
      stopping_ = true;
      cut_off_ = clock_->Now() + grace;
      for (const auto& [key, connection] : connections_) connection->GoAway();
    });
  });
}

void GrpcWorker::WaitUntilDone() { done_.wait(); }

void GrpcWorker::Post(std::vector<CallEvent> events) {
  Leave([&](Mail* mail) {
    std::move(events.begin(), events.end(), std::back_inserter(mail->events));
  });
}

// This costs no wake-up: the response would be left to the poller otherwise.
void GrpcWorker::Resume(std::function<void()> rest) {
  if (AnswersNow()) return rest();
  Leave([&](Mail* mail) { mail->tasks.push_back(std::move(rest)); });
}

void GrpcWorker::AskFlush(std::shared_ptr<GrpcConnection> connection) {
  if (InRound()) return dirty_.push_back(std::move(connection));
  Leave([&](Mail* mail) { mail->flushes.push_back(std::move(connection)); });
}

bool GrpcWorker::FlushesNow() const {
  if (InRound()) return false;
  return !awake_.load(std::memory_order_relaxed) || turns_.running_inline();
}

bool GrpcWorker::SendsNow() {
  if (!FlushesNow()) return false;
  const Time now = clock_->Now();
  return now - sent_now_.exchange(now, std::memory_order_relaxed) > kBurst;
}

bool GrpcWorker::FlushesAnswers() const {
  return !turns_.batched() || !turns_.OnPoller();
}

bool GrpcWorker::AnswersNow() const {
  return serving_.load(std::memory_order_relaxed) <= kServedDirectly ||
         turns_.OnPoller();
}

// --- Polling ---

void GrpcWorker::Poll(uint64_t turn) {
  while (!HasEnded()) {
    if (!Round(turn)) return;
  }
  done_.count_down();
}

bool GrpcWorker::Round(uint64_t turn) {
  awake_ = false;
  {
    // Mail left earlier is found here; mail left later wakes the poller.
    const MutexLock lock(&mail_mutex_);
    if (!mail_.empty()) awake_ = true;
  }
  WaitForWork();
  awake_ = true;
  TakeMail();
  HandleEvents();
  Flush();
  // Read only the connections queued now, so that mail is checked in between.
  for (size_t left = readable_.size(); left > 0; --left) {
    if (serving_ >= static_cast<int>(limits::kMaxCallsPerPoller)) break;
    ReadNext();
  }
  Tick();
  if (!for_log_.empty()) ServeForLog();
  return turns_.IsCurrent(turn);
}

void GrpcWorker::WaitForWork() {
  kept_waiting_ = false;
  if (turns_.TakeReturned()) {
    Wait(/*timeout_ms=*/0);
    kept_waiting_ = !readable_.empty();
    if (kept_waiting_) return;
  }
  Wait(awake_ ? 0 : WaitTime());
}

void GrpcWorker::ReadNext() {
  const std::shared_ptr<GrpcConnection> connection =
      std::move(readable_.front());
  readable_.pop_front();
  connection->poll.queued = false;
  connection->poll.jammed = connection->Jammed();
  // Skip a jammed connection until epoll reports it writable or closed.
  if (connection->poll.jammed && !connection->poll.ending) return;
  const Time now = clock_->Now();
  // The client may begin a call, and then not read the response.
  next_tick_ = std::min(next_tick_, now + node::StallGuard::kInterval);
  using Outcome = GrpcConnection::ReadOutcome;
  const Outcome outcome =
      connection->poll.jammed
          ? Outcome::kEnd
          : connection->Read(buffer_.get(), kReadBytes, now, &read_events_);
  std::move(read_events_.begin(), read_events_.end(),
            std::back_inserter(events_));
  read_events_.clear();
  if (outcome == Outcome::kEnd) {
    End(connection.get());
  } else if (outcome == Outcome::kMore || connection->poll.ending) {
    Queue(connection.get());
  }
  HandleEvents();
  Flush();
}

void GrpcWorker::HandleEvents() {
  while (!events_.empty()) {
    const std::shared_ptr<GrpcCall> call = std::move(events_.front().call);
    const GrpcCall::Event event = events_.front().event;
    std::string bytes = std::move(events_.front().bytes);
    events_.pop_front();
    if (event == GrpcCall::Event::kTooLarge) {
      shared_->ReportTooLarge(*call, std::move(bytes));
    } else {
      call->Happened(event, std::move(bytes));
    }
  }
}

void GrpcWorker::Wait(int timeout_ms) {
  std::array<epoll_event, kSocketEvents> events;
  const int count =
      epoll_wait(epoll_, events.data(), kSocketEvents, timeout_ms);
  CHECK(count >= 0 || errno == EINTR);
  for (int i = 0; i < count; ++i) {
    auto* const connection = static_cast<GrpcConnection*>(events[i].data.ptr);
    if (connection == nullptr) continue;  // mail
    const uint32_t what = events[i].events;
    // TLS reads nothing while a message of its own is half written.
    if ((what & EPOLLOUT) != 0 && connection->CanWrite()) Queue(connection);
    connection->poll.ending |= (what & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
    if ((what & ~EPOLLOUT) != 0 || connection->poll.jammed) Queue(connection);
  }
}

int GrpcWorker::WaitTime() const {
  if (!events_.empty() || !dirty_.empty()) return 0;
  if (stopping_) return kStoppingPollMs;
  if (!readable_.empty() &&
      serving_ < static_cast<int>(limits::kMaxCallsPerPoller)) {
    return 0;
  }
  Time next = next_tick_;
  if (!deadlines_.empty()) next = std::min(next, deadlines_.begin()->first);
  if (next == Time::max()) return -1;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(
      std::max(next - clock_->Now(), Duration::zero()));
  return static_cast<int>(std::min<int64_t>(left.count(), INT_MAX));
}

void GrpcWorker::TakeMail() {
  Mail mail;
  {
    const MutexLock lock(&mail_mutex_);
    std::swap(mail, mail_);
  }
  for (GrpcSocket& socket : mail.sockets) Begin(std::move(socket));
  for (const auto& task : mail.tasks) task();
  std::move(mail.flushes.begin(), mail.flushes.end(),
            std::back_inserter(dirty_));
  std::move(mail.events.begin(), mail.events.end(),
            std::back_inserter(events_));
}

void GrpcWorker::Flush() {
  for (const auto& connection : std::exchange(dirty_, {})) connection->Flush();
}

void GrpcWorker::FlushLeft() {
  std::vector<std::shared_ptr<GrpcConnection>> left;
  {
    const MutexLock lock(&mail_mutex_);
    left.swap(mail_.flushes);
  }
  for (const auto& connection : left) connection->Flush();
}

void GrpcWorker::Begin(GrpcSocket socket) {
  const Time now = clock_->Now();
  auto connection =
      std::make_shared<GrpcConnection>(this, shared_, std::move(socket), now);
  if (stopping_) return;  // closes the socket
  epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                       .data = {.ptr = connection.get()}};
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, connection->fd(), &event) != 0) return;
  connection->Start();
  Queue(connection.get());  // TLS may have read ahead
  Time again = Time::max();
  connection->Tick(now, &again);
  next_tick_ = std::min(next_tick_, again);
  connections_[connection.get()] = std::move(connection);
}

void GrpcWorker::End(GrpcConnection* connection) {
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return;
  epoll_ctl(epoll_, EPOLL_CTL_DEL, connection->fd(), nullptr);
  connection->Close(&read_events_);
  std::move(read_events_.begin(), read_events_.end(),
            std::back_inserter(events_));
  read_events_.clear();
  connections_.erase(found);
}

void GrpcWorker::Queue(GrpcConnection* connection) {
  if (std::exchange(connection->poll.queued, true)) return;
  readable_.push_back(connection->shared_from_this());
}

void GrpcWorker::Tick() {
  const Time now = clock_->Now();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const Stream& stream = streams_.at(deadlines_.begin()->second);
    events_.push_back({stream.call, GrpcCall::Event::kExpired});
    deadlines_.erase(deadlines_.begin());
  }
  if (now < next_tick_) return;
  next_tick_ = Time::max();
  std::vector<GrpcConnection*> bad;
  for (const auto& [key, connection] : connections_) {
    Time again = Time::max();
    if (!connection->Tick(now, &again)) bad.push_back(key);
    next_tick_ = std::min(next_tick_, again);
  }
  for (GrpcConnection* connection : bad) End(connection);
}

bool GrpcWorker::HasEnded() {
  if (!stopping_) return false;
  const bool late = clock_->Now() >= cut_off_;
  std::vector<GrpcConnection*> drained;
  for (const auto& [key, connection] : connections_) {
    if (late || connection->Drained()) drained.push_back(key);
  }
  for (GrpcConnection* connection : drained) End(connection);
  return connections_.empty() && streams_.empty() && events_.empty() &&
         serving_ == 0;
}

// --- Calls ---

void GrpcWorker::Opened(const std::shared_ptr<GrpcCall>& stream) {
  Time deadline = Time::max();
  if (stream->head().timeout.has_value()) {
    deadline = clock_->Now() + *stream->head().timeout;
    deadlines_.emplace(deadline, stream.get());
  }
  streams_[stream.get()] = {.call = stream, .deadline = deadline};
  if (finish_streams_) stream->connection()->End(stream.get(), StoppedError());
}

void GrpcWorker::Closed(const GrpcCall* stream) {
  const auto found = streams_.find(stream);
  if (found == streams_.end()) return;
  deadlines_.erase({found->second.deadline, stream});
  streams_.erase(found);
}

void GrpcWorker::Serve(GrpcUnaryCall* call) {
  shared_->idle_poll.Touch();
  serving_.fetch_add(1, std::memory_order_relaxed);
  if (turns_.has_standby() && !stopping_ && call->through_log()) {
    return for_log_.push_back(call);
  }
  if (kept_waiting_) turns_.SuspendInline();
  call->Serve();
}

void GrpcWorker::ServeForLog() {
  const std::vector<GrpcUnaryCall*> calls = std::exchange(for_log_, {});
  const auto serve = [&calls] {
    for (GrpcUnaryCall* const call : calls) call->Serve();
  };
  if (!turns_.MayRunInline()) return serve();
  const bool batched = calls.size() > 1;
  // The responses go first, then the events.
  const auto applied = [this, batched] {
    if (batched) FlushLeft();
  };
  turns_.RunInline([&] { shared_->loops.RunInline(serve, applied); }, batched);
}

}  // namespace strata::rpc
