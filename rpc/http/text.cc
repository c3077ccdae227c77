#include "rpc/http/text.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace strata::rpc {
namespace {

// Returns the byte of the escape, such as "%41", that `text` begins with.
std::optional<uint8_t> EscapedByte(std::string_view text) {
  if (text.size() < 3 || text[0] != '%') return std::nullopt;
  return ParseInteger<uint8_t>(text.substr(1, 2), /*base=*/16);
}

// Decodes "%41+b" to "A b". Leaves invalid escapes unchanged.
std::string Decode(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '+', ' ');
  return PercentDecoded(spaced);
}

// "%2F" -> '/'; false for an invalid escape.
bool Unescape(std::string_view text, std::string* out) {
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out->push_back(text[i]);
      continue;
    }
    const auto byte = EscapedByte(text.substr(i));
    if (!byte.has_value()) return false;
    out->push_back(static_cast<char>(*byte));
    i += 2;
  }
  return true;
}

// Escapes a path for use in a header or an HTML page.
std::string Escape(std::string_view path) {
  return strata::PercentEncoded(path, [](char byte) {
    constexpr std::string_view kPlain = "-_.~$&+,/:;=@";
    return std::isalnum(static_cast<uint8_t>(byte)) != 0 ||
           kPlain.find(byte) != kPlain.npos;
  });
}

}  // namespace

bool SplitTarget(std::string_view target, HttpRequest* request) {
  if (!target.starts_with('/')) {
    const size_t host = target.find("://");
    if (host == std::string_view::npos) {
      request->path = std::string(target);
      return target == "*";
    }
    const size_t path = target.find_first_of("/?", host + 3);
    target = path == std::string_view::npos ? "/" : target.substr(path);
  }
  const size_t question = target.find('?');
  if (question != std::string_view::npos) {
    request->query = std::string(target.substr(question + 1));
  }
  return Unescape(target.substr(0, question), &request->path);
}

std::string HttpDate(int64_t wall_now) {
  return UtcText(wall_now / 1'000'000'000, "%a, %d %b %Y %H:%M:%S GMT");
}

std::vector<std::string> QueryValues(std::string_view query,
                                     std::string_view name) {
  std::vector<std::string> values;
  while (!query.empty()) {
    const size_t end = query.find('&');
    const std::string_view pair = query.substr(0, end);
    query.remove_prefix(end == std::string_view::npos ? query.size() : end + 1);
    const size_t equals = pair.find('=');
    if (Decode(pair.substr(0, equals)) != name) continue;
    values.push_back(equals == std::string_view::npos
                         ? ""
                         : Decode(pair.substr(equals + 1)));
  }
  return values;
}

bool HasNoBody(int status) {
  return status / 100 == 1 || status == 204 || status == 304;
}

HttpRequest::Header PlainText() {
  return {"Content-Type", "text/plain; charset=utf-8"};
}

HttpRequest::Header NoSniff() { return {"X-Content-Type-Options", "nosniff"}; }

HttpResponse ContentResponse(std::string type, std::string body) {
  return {.status = 200,
          .headers = {{"Content-Type", std::move(type)}},
          .body = std::move(body)};
}

HttpResponse JsonResponse(std::string body) {
  return ContentResponse("application/json", std::move(body));
}

HttpResponse TextError(int status, std::string_view text) {
  return {.status = status,
          .headers = {PlainText(), NoSniff()},
          .body = std::string(text) + "\n"};
}

HttpResponse PageNotFound() { return TextError(404, "404 page not found"); }

HttpResponse MethodNotAllowed(std::string_view allowed) {
  HttpResponse refusal = TextError(405, "Method Not Allowed");
  refusal.headers.emplace_back("Allow", std::string(allowed));
  return refusal;
}

std::optional<HttpResponse> RefuseAllButGet(const HttpRequest& request) {
  if (request.method == "GET") return std::nullopt;
  return MethodNotAllowed("GET");
}

HttpRoute GetRoute(
    std::string path,
    std::function<void(const HttpRequest&, const HttpReply&)> serve) {
  return WholeBodyRoute(
      std::move(path), /*max_body_bytes=*/64 << 10,
      [serve = std::move(serve)](const HttpRequest& request, const std::string&,
                                 const HttpReply& reply) {
        if (auto refusal = RefuseAllButGet(request)) {
          return reply(std::move(*refusal));
        }
        serve(request, reply);
      });
}

HttpResponse MovedTo(std::string_view method, std::string_view path,
                     std::string_view query) {
  std::string location = Escape(path);
  if (!query.empty()) location += "?" + std::string(query);
  HttpResponse response = {.status = 301, .headers = {{"Location", location}}};
  if (method != "GET" && method != "HEAD") return response;
  response.headers.emplace_back("Content-Type", "text/html; charset=utf-8");
  std::string shown;
  for (const char c : location) {
    shown += c == '&' ? "&amp;" : c == '\'' ? "&#39;" : std::string{c};
  }
  response.body = Format("<a href=\"{}\">Moved Permanently</a>.\n\n", shown);
  return response;
}

std::string CleanPath(std::string_view path) {
  std::vector<std::string_view> parts;
  const bool ends = path.ends_with('/');
  while (!path.empty()) {
    const size_t slash = std::min(path.find('/'), path.size());
    const std::string_view part = path.substr(0, slash);
    path.remove_prefix(std::min(slash + 1, path.size()));
    if (part.empty() || part == ".") continue;
    if (part != "..") {
      parts.push_back(part);
    } else if (!parts.empty()) {
      parts.pop_back();
    }
  }
  std::string clean;
  for (const std::string_view part : parts) clean.append("/").append(part);
  return ends || clean.empty() ? clean + "/" : clean;
}

}  // namespace strata::rpc
