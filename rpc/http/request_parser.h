#pragma once

#include <boost/beast/http/basic_parser.hpp>
#include <boost/version.hpp>
#include <cstdint>
#include <functional>
#include <string_view>

#include "rpc/http/handler.h"

namespace strata::rpc {

// Parses one request incrementally. Used by one thread. Exposes Beast, so only
// the .cc files of this folder may include it.
class RequestParser : private boost::beast::http::basic_parser<true> {
 public:
  // Receives a piece of the body. Returning false pauses parsing.
  using OnBody = std::function<bool(std::string_view)>;

  enum class Outcome {
    kNeedMore,     // all usable input is parsed
    kHead,         // the headers are complete; reported once
    kPaused,       // OnBody returned false
    kEnd,          // the request is complete
    kMalformed,    // not valid HTTP
    kHeadTooLong,  // more than `max_head_bytes`
  };

  RequestParser(uint64_t max_head_bytes, OnBody on_body);

  // Returns the number of bytes consumed. The caller must pass the rest again,
  // with the following input.
  size_t Parse(std::string_view bytes, Outcome* outcome);

  // Valid once the headers are complete. The target is not split into path and
  // query.
  HttpRequest& head() { return head_; }
  const std::string& target() const { return target_; }
  bool http_1_0() const { return version_ < 11; }
  bool keeps_alive() const { return keep_alive(); }
  // The Content-Length; 0 for a chunked body.
  uint64_t announced_bytes() const;
  bool expects_continue() const;
  // Whether any input has arrived.
  bool begun() const { return got_some(); }

 private:
  using Base = boost::beast::http::basic_parser<true>;
  using Error = boost::beast::error_code;
  using View = boost::beast::string_view;

  void on_request_impl(boost::beast::http::verb method, View method_name,
                       View target, int version, Error& error) override;
  void on_response_impl(int code, View reason, int version,
                        Error& error) override;
  void on_field_impl(boost::beast::http::field name, View name_string,
                     View value, Error& error) override;
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(boost::beast::http::field, View, View,
                             Error&) override {}
#endif
  void on_header_impl(Error& error) override;
  void on_body_init_impl(const boost::optional<uint64_t>& content_length,
                         Error& error) override;
  size_t on_body_impl(View body, Error& error) override;
  void on_chunk_header_impl(uint64_t size, View extensions,
                            Error& error) override;
  size_t on_chunk_body_impl(uint64_t remain, View body, Error& error) override;
  void on_finish_impl(Error& error) override;

  Outcome OutcomeOf(const Error& error) const;

  const uint64_t max_head_bytes_;
  const OnBody on_body_;
  HttpRequest head_;
  std::string target_;
  int version_ = 11;
  uint64_t head_bytes_ = 0;
  bool head_seen_ = false;
};

}  // namespace strata::rpc
