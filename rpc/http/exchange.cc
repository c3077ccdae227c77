#include "rpc/http/exchange.h"

#include "rpc/http/text.h"

namespace strata::rpc {
namespace {

// Small pieces are sent together.
constexpr size_t kGatheredBytes = 16 << 10;
// Larger writes are left to the connection, so that the handler's thread is not
// held up.
constexpr size_t kWrittenAtOnce = 32 << 10;

}  // namespace

HttpExchange::HttpExchange(IoThread* thread, ByteStream* stream,
                           const ResponseForm& form,
                           uint64_t write_buffer_bytes,
                           std::function<void()> wake)
    : stream_(stream),
      write_buffer_bytes_(write_buffer_bytes),
      wake_(std::move(wake)),
      thread_(thread),
      form_(form) {}

void HttpExchange::Reply(HttpResponse response) {
  const MutexLock lock(&mutex_);
  if (over() || output_.begun) return;
  output_.begun = true;
  output_.ended = true;
  output_.prepaid = response.prepaid;
  for (const auto& [name, value] : response.headers) {
    if (name == "Connection" && value == "close") form_.close = true;
  }
  output_.close = Form().close;
  Queue(FormatResponse(response, Form(), thread_->WallNow()));
  Wake();
}

void HttpExchange::Begin(int status, std::vector<HttpRequest::Header> headers) {
  const MutexLock lock(&mutex_);
  if (over() || output_.begun) return;
  output_.begun = true;
  ResponseForm form = Form();
  Queue(FormatHead(status, headers, thread_->WallNow(), &form, &chunked_));
  form_.head_only = form.head_only || HasNoBody(status);
  output_.close = form.close;
  Wake();
}

bool HttpExchange::Writable() const {
  if (queued_bytes_ < write_buffer_bytes_) return true;
  was_full_ = true;
  // Check again: if the queue has just drained, no OnWritable would follow.
  return queued_bytes_ < write_buffer_bytes_;
}

void HttpExchange::Write(std::string bytes) {
  const MutexLock lock(&mutex_);
  if (over() || !output_.begun || output_.ended) return;
  if (bytes.empty() || form_.head_only) return;
  bytes = WriteNow(chunked_ ? FormatChunk(bytes) : std::move(bytes));
  if (bytes.empty()) return;
  Queue(std::move(bytes));
  Wake();
}

// If nothing is queued, the connection has sent everything, including the
// headers, and writes nothing until it is woken. If this write fails, the
// connection will get the same error.
std::string HttpExchange::WriteNow(std::string bytes) {
  if (queued_bytes_ > 0 || output_.aborted || bytes.size() > kWrittenAtOnce) {
    return bytes;
  }
  const ByteStream::Result sent = stream_->Write(bytes);
  if (sent.outcome == ByteStream::Outcome::kDone) bytes.erase(0, sent.bytes);
  return bytes;
}

void HttpExchange::Finish() {
  const MutexLock lock(&mutex_);
  if (over() || !output_.begun || output_.ended) return;
  if (chunked_) Queue(std::string(kLastChunk));
  output_.ended = true;
  Wake();
}

void HttpExchange::Abort() {
  const MutexLock lock(&mutex_);
  if (over() || output_.ended) return;
  output_.aborted = true;
  Wake();
}

void HttpExchange::ReadMore() {
  const MutexLock lock(&mutex_);
  if (over()) return;
  output_.read_more = true;
  Wake();
}

HttpExchange::Output HttpExchange::Take() {
  const MutexLock lock(&mutex_);
  waking_ = false;
  std::deque<std::string> bytes;
  bytes.swap(output_.bytes);
  Output taken = output_;
  taken.bytes = std::move(bytes);
  output_.read_more = false;
  return taken;
}

bool HttpExchange::Sent(uint64_t bytes) {
  const uint64_t left = queued_bytes_.fetch_sub(bytes) - bytes;
  return left < write_buffer_bytes_ / 2 + 1 && was_full_.exchange(false);
}

void HttpExchange::BodyEnded() {
  const MutexLock lock(&mutex_);
  body_ended_ = true;
}

void HttpExchange::CloseAfter() {
  const MutexLock lock(&mutex_);
  form_.close = true;
}

bool HttpExchange::EndUnanswered() {
  const MutexLock lock(&mutex_);
  if (output_.begun) return false;
  thread_ = nullptr;
  return true;
}

void HttpExchange::End() {
  const MutexLock lock(&mutex_);
  thread_ = nullptr;
}

ResponseForm HttpExchange::Form() const {
  ResponseForm form = form_;
  // The rest of the body would be parsed as the next request.
  form.close = form.close || !body_ended_;
  return form;
}

void HttpExchange::Queue(std::string bytes) {
  queued_bytes_ += bytes.size();
  std::deque<std::string>& queue = output_.bytes;
  if (!queue.empty() && queue.back().size() + bytes.size() <= kGatheredBytes) {
    queue.back() += bytes;
  } else {
    queue.push_back(std::move(bytes));
  }
}

void HttpExchange::Wake() {
  if (waking_) return;
  waking_ = true;
  thread_->Post(wake_);
}

}  // namespace strata::rpc
