#include "extras/console/page.h"

#include <span>
#include <string>
#include <string_view>

#include "base/format.h"
#include "extras/console/answer.h"
#include "rpc/http/embedded.h"
#include "rpc/http/gzip.h"
#include "rpc/http/text.h"

namespace strata::console {

std::span<const rpc::EmbeddedFile> ConsoleFiles();  // :page_files

namespace {

constexpr std::string_view kPage = "index.html";

constexpr std::string_view kPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'; "
    "trusted-types 'none'";

std::string_view TypeOf(std::string_view name) {
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  return "text/html; charset=utf-8";
}

// Makes the browser load all scripts in parallel, instead of following their
// imports one by one.
std::string Scripts() {
  std::string links;
  for (const rpc::EmbeddedFile& file : ConsoleFiles()) {
    if (!file.name.ends_with(".js")) continue;
    links += Format("{}{}>; rel=modulepreload",
                    links.empty() ? "<console/" : ", <console/", file.name);
  }
  return links;
}

rpc::HttpResponse AnswerFile(const rpc::EmbeddedFile& file,
                             const rpc::HttpRequest& request) {
  const std::string tag = "\"" + std::string(file.tag) + "\"";
  rpc::HttpResponse answer = {
      .status = 200,
      .headers = {{"Content-Type", std::string(TypeOf(file.name))},
                  {"Content-Security-Policy", std::string(kPolicy)},
                  // With no-referrer some browsers send "Origin: null".
                  {"Referrer-Policy", "same-origin"},
                  // Revalidated on each load, so that the page always matches
                  // its server.
                  {"Cache-Control", "no-cache"},
                  {"ETag", tag},
                  {"Vary", "Accept-Encoding"},
                  rpc::NoSniff()}};
  if (file.name == kPage) answer.headers.emplace_back("Link", Scripts());
  const std::string* const known = request.Find("If-None-Match");
  if (known != nullptr && known->contains(tag)) {
    answer.status = 304;
    return answer;
  }
  answer.body = file.bytes;
  const std::string* const accepted = request.Find("Accept-Encoding");
  if (accepted != nullptr && accepted->contains("gzip")) {
    answer.headers.emplace_back("Content-Encoding", "gzip");
    answer.body = rpc::GzipCompress(answer.body);
  }
  return answer;
}

}  // namespace

std::vector<rpc::HttpRoute> PageRoutes() {
  std::vector<rpc::HttpRoute> routes;
  for (const rpc::EmbeddedFile& file : ConsoleFiles()) {
    const std::string path =
        file.name == kPage ? "/console" : "/console/" + std::string(file.name);
    routes.push_back(rpc::GetRoute(path, [file](const rpc::HttpRequest& request,
                                                const rpc::HttpReply& reply) {
      reply(AnswerFile(file, request));
    }));
  }
  return routes;
}

}  // namespace strata::console
