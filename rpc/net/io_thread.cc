#include "rpc/net/io_thread.h"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <utility>

#include "base/check.h"
#include "base/host/descriptors.h"
#include "base/host/reply.h"
#include "base/host/threads.h"
#include "base/loop/timer_queue.h"

namespace strata::rpc {
namespace {

namespace asio = boost::asio;

// Asio would create its descriptors on first use, and throw there.
void CreateReactor(asio::io_context* context) {
  const StandardDescriptorGuard guard;
  try {
    const asio::steady_timer timer(*context);
  } catch (const boost::system::system_error& error) {
    ThrowSystemError(error.code().value(), "cannot create an event loop");
  }
}

}  // namespace

struct IoThread::Impl {
  Impl(const std::string& name, ThreadPriority priority)
      : loop(NewThreadedLoop(name, priority)) {}

  asio::io_context context{/*concurrency_hint=*/1};
  asio::executor_work_guard<asio::io_context::executor_type> work =
      asio::make_work_guard(context);
  const FaultDomain::Enrollment enrollment{[this] { context.stop(); }};
  std::unique_ptr<Loop> loop;  // the thread: joined first
};

IoThread::IoThread(const std::string& name, ThreadPriority priority)
    : scratch_(std::make_unique_for_overwrite<char[]>(kScratchBytes)),
      impl_(std::make_unique<Impl>(name, priority)) {
  CreateReactor(&impl_->context);
  impl_->loop->Post([this] { impl_->context.run(); });
}

IoThread::~IoThread() { impl_->work.reset(); }

void IoThread::Post(Loop::Function function) {
  asio::post(impl_->context, std::move(function));
}

void IoThread::Run(const std::function<void()>& function) {
  CHECK(!InThread()) << "the thread would wait for itself";
  const auto done = std::make_shared<strata::Reply<bool>>();
  Post([&function, done] {
    function();
    done->Set(true);
  });
  FaultDomain::AwaitBorrower([&] { done->Take(); });
}

bool IoThread::InThread() const { return impl_->loop->InLoop(); }

Time IoThread::Now() const { return impl_->loop->Now(); }

int64_t IoThread::WallNow() const { return impl_->loop->WallNow(); }

asio::io_context* IoThread::context() { return &impl_->context; }

// The timer runs until the deadline it was started with, and only then checks
// whether the deadline has moved.
struct Deadline::Timer : std::enable_shared_from_this<Timer> {
  Timer(IoThread* t, std::function<void()> p)
      : thread(t), passed(std::move(p)), timer(*t->context()) {}

  void Start() {
    running_until = due;
    timer.expires_at(std::chrono::steady_clock::time_point(due));
    timer.async_wait(
        [self = shared_from_this()](const boost::system::error_code& error) {
          if (!error) self->Fire();
        });
  }
  void Fire() {
    running_until = Time::max();
    if (due == Time::max()) return;
    if (thread->Now() < due) return Start();
    due = Time::max();
    // Call a copy: the callback may destroy the Deadline.
    if (const auto call = passed) call();
  }

  IoThread* const thread;
  std::function<void()> passed;
  asio::steady_timer timer;
  Time due = Time::max();            // max: none
  Time running_until = Time::max();  // max: the timer does not run
};

Deadline::Deadline(IoThread* thread, std::function<void()> passed)
    : timer_(std::make_shared<Timer>(thread, std::move(passed))) {}

Deadline::~Deadline() {
  timer_->passed = nullptr;
  timer_->due = Time::max();
  timer_->timer.cancel();
}

void Deadline::Set(Duration from_now) {
  timer_->due = timer_->thread->Now() + BoundedDelay(from_now);
  // An earlier deadline restarts the timer, which cancels the old wait.
  if (timer_->due < timer_->running_until) timer_->Start();
}

void Deadline::Clear() { timer_->due = Time::max(); }

}  // namespace strata::rpc
