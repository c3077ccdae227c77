#include "rpc/http/request_parser.h"

#include <algorithm>
#include <boost/beast/http/error.hpp>
#include <limits>
#include <utility>

namespace strata::rpc {

namespace http = boost::beast::http;

RequestParser::RequestParser(uint64_t max_head_bytes, OnBody on_body)
    : max_head_bytes_(max_head_bytes), on_body_(std::move(on_body)) {
  header_limit(static_cast<uint32_t>(max_head_bytes));
  // The route sets the limit, and is not known yet.
  body_limit(std::numeric_limits<uint64_t>::max());
  eager(false);
}

size_t RequestParser::Parse(std::string_view bytes, Outcome* outcome) {
  size_t used = 0;
  for (;;) {
    if (is_done()) {
      *outcome = head_seen_ ? Outcome::kEnd : Outcome::kHead;
      head_seen_ = true;
      return used;
    }
    if (is_header_done() && !head_seen_) {
      head_seen_ = true;
      *outcome = Outcome::kHead;
      return used;
    }
    Error error;
    const size_t taken = put({bytes.data() + used, bytes.size() - used}, error);
    used += taken;
    if (!head_seen_) head_bytes_ += taken;
    // The limit also applies to chunk extensions and trailers.
    if (head_bytes_ > max_head_bytes_ ||
        (error == http::error::need_more &&
         bytes.size() - used > max_head_bytes_)) {
      *outcome = Outcome::kHeadTooLong;
      return used;
    }
    if (error) {
      *outcome = OutcomeOf(error);
      return used;
    }
    if (used == bytes.size() && !is_done() &&
        (head_seen_ || !is_header_done())) {
      *outcome = Outcome::kNeedMore;
      return used;
    }
  }
}

uint64_t RequestParser::announced_bytes() const {
  return content_length().value_or(0);
}

bool RequestParser::expects_continue() const {
  const std::string* const expect = head_.Find("Expect");
  return expect != nullptr && boost::beast::iequals(*expect, "100-continue");
}

RequestParser::Outcome RequestParser::OutcomeOf(const Error& error) const {
  if (error == http::error::need_more) return Outcome::kNeedMore;
  if (error == http::error::need_buffer) return Outcome::kPaused;
  if (error == http::error::header_limit) return Outcome::kHeadTooLong;
  return Outcome::kMalformed;
}

void RequestParser::on_request_impl(http::verb, View method_name, View target,
                                    int version, Error&) {
  version_ = version;
  head_.method = std::string(method_name);
  target_ = std::string(target);
}

void RequestParser::on_response_impl(int, View, int, Error&) {}

void RequestParser::on_field_impl(http::field, View name_string, View value,
                                  Error&) {
  if (head_seen_) return;  // ignore trailers
  head_.headers.emplace_back(std::string(name_string), std::string(value));
}

void RequestParser::on_header_impl(Error&) {}

void RequestParser::on_body_init_impl(const boost::optional<uint64_t>&,
                                      Error&) {}

size_t RequestParser::on_body_impl(View body, Error& error) {
  if (!body.empty() && !on_body_({body.data(), body.size()})) {
    error = http::error::need_buffer;
  }
  return body.size();
}

void RequestParser::on_chunk_header_impl(uint64_t, View, Error&) {}

size_t RequestParser::on_chunk_body_impl(uint64_t, View body, Error& error) {
  return on_body_impl(body, error);
}

void RequestParser::on_finish_impl(Error&) {}

}  // namespace strata::rpc
