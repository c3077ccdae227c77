#include "cmd/ctl/tools/http_get.h"

#include <openssl/bio.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <string_view>

#include "rpc/net/endpoint.h"
#include "rpc/net/tls.h"

namespace strata::ctl {
namespace {

constexpr size_t kAnswerBytesMax = 64 << 20;

struct FreeBio {
  void operator()(BIO* bio) const { BIO_free_all(bio); }
};
using Bio = std::unique_ptr<BIO, FreeBio>;

Status Unreachable(const std::string& endpoint, const std::string& why) {
  return UnavailableError(endpoint + ": " + why);
}

// Connected within the timeout, which then holds for each read and write.
StatusOr<Bio> Connect(const Endpoint& endpoint, Duration timeout) {
  if (!endpoint.socket.empty()) {
    return UnimplementedError(endpoint.name + ": is a unix socket");
  }
  const std::string host = endpoint.host.find(':') == std::string::npos
                               ? endpoint.host
                               : "[" + endpoint.host + "]";
  Bio bio(
      BIO_new_connect((host + ":" + std::to_string(endpoint.port)).c_str()));
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(timeout).count();
  BIO_set_nbio(bio.get(), 1);
  if (BIO_do_connect_retry(bio.get(), static_cast<int>(seconds), -1) != 1) {
    return Unreachable(endpoint.name, "no connection");
  }
  int socket = -1;
  BIO_get_fd(bio.get(), &socket);
  BIO_socket_nbio(socket, 0);
  const timeval limit = {.tv_sec = seconds, .tv_usec = 0};
  setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  return bio;
}

// `config` outlives the connection.
StatusOr<Bio> AddTls(const Endpoint& endpoint, const TlsConfig& config,
                     Bio plain) {
  Bio tls(BIO_new_ssl(config.client(), /*client=*/1));
  SSL* ssl = nullptr;
  BIO_get_ssl(tls.get(), &ssl);
  const std::string& name = config.ServerName(endpoint.host);
  SSL_set_tlsext_host_name(ssl, name.c_str());
  SSL_set1_host(ssl, name.c_str());
  constexpr std::string_view kHttp = "\x08http/1.1";
  SSL_set_alpn_protos(ssl, reinterpret_cast<const unsigned char*>(kHttp.data()),
                      kHttp.size());
  Bio both(BIO_push(tls.release(), plain.release()));
  if (BIO_do_handshake(both.get()) != 1) {
    return Unreachable(endpoint.name, "TLS failed");
  }
  return both;
}

StatusOr<std::string> Exchange(BIO* bio, const Endpoint& endpoint,
                               const std::string& path) {
  const std::string request =
      "GET " + path + " HTTP/1.0\r\nHost: " + endpoint.authority + "\r\n\r\n";
  if (BIO_write(bio, request.data(), static_cast<int>(request.size())) <= 0) {
    return Unreachable(endpoint.name, "the request was not taken");
  }
  std::string answer;
  std::array<char, 16384> buffer;
  while (answer.size() < kAnswerBytesMax) {
    const int size = BIO_read(bio, buffer.data(), buffer.size());
    if (size <= 0) break;
    answer.append(buffer.data(), static_cast<size_t>(size));
  }
  const size_t body = answer.find("\r\n\r\n");
  const std::string_view line =
      std::string_view(answer).substr(0, answer.find("\r\n"));
  if (body == std::string::npos ||
      line.find(" 200") == std::string_view::npos) {
    return Unreachable(endpoint.name, path + " answers " + std::string(line));
  }
  return answer.substr(body + 4);
}

}  // namespace

StatusOr<std::string> HttpGet(const ClientOptions& client,
                              const std::string& endpoint,
                              const std::string& path) {
  ASSIGN_OR_RETURN(const Endpoint parsed,
                   ParseEndpoint(endpoint, !client.tls.empty()));
  ASSIGN_OR_RETURN(Bio bio, Connect(parsed, client.connect_timeout));
  if (!parsed.tls) return Exchange(bio.get(), parsed, path);
  const TlsOptions options = {.client_cert_file = client.tls.cert_file,
                              .client_key_file = client.tls.key_file,
                              .trusted_ca_file = client.tls.ca_file,
                              .server_name = client.tls.server_name,
                              .self_signed = client.tls.trust_any_server,
                              .client_only = true};
  ASSIGN_OR_RETURN(const auto tls,
                   TlsContext::Make(options, client.env, client.logger));
  ASSIGN_OR_RETURN(const auto config, tls->Current());
  ASSIGN_OR_RETURN(bio, AddTls(parsed, *config, std::move(bio)));
  return Exchange(bio.get(), parsed, path);
}

double SumOfMetric(const std::string& text, const std::string& name) {
  double sum = 0;
  size_t at = 0;
  while (at < text.size()) {
    const size_t end = std::min(text.find('\n', at), text.size());
    const std::string line = text.substr(at, end - at);
    at = end + 1;
    if (!line.starts_with(name) || line.size() == name.size()) continue;
    const char next = line[name.size()];
    if (next != ' ' && next != '{') continue;
    sum += std::strtod(line.c_str() + line.rfind(' '), nullptr);
  }
  return sum;
}

}  // namespace strata::ctl
