#include "extras/archive/store/s3/role.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/format.h"
#include "base/json/fields.h"
#include "base/posix/pipes.h"
#include "base/strings.h"
#include "base/text.h"
#include "base/time_text.h"
#include "extras/archive/store/s3/responses.h"
#include "extras/archive/store/s3/signature.h"
#include "extras/archive/store/s3/xml.h"
#include "rpc/net/endpoint.h"

namespace strata::archive::s3 {
namespace {

// The size limit for a token and a response. STS accepts tokens of up to 20,000
// characters.
constexpr uint64_t kMaxRoleBytes = 64 << 10;
constexpr char kEcsAgent[] = "169.254.170.2";

bool IsLoopbackIpv4(const std::string& host) {
  return host.starts_with("127.") && std::ranges::count(host, '.') == 3 &&
         host.find_first_not_of("0123456789.") == host.npos;
}

// The hosts to which AWS's SDKs send a token without TLS.
bool IsLocalAgent(const std::string& host) {
  return host == "localhost" || host == "::1" || IsLoopbackIpv4(host) ||
         host == kEcsAgent || host == "169.254.170.23" ||
         host == "fd00:ec2::23";
}

StatusOr<Role> WebIdentityRole(std::string token_file,
                               const Variables& variables,
                               const std::string& default_region) {
  Role role = {
      .kind = Role::Kind::kWebIdentity,
      .token_file = std::move(token_file),
      .arn = FirstSet("", variables, {"AWS_ROLE_ARN"}),
      .session_name = FirstSet("", variables, {"AWS_ROLE_SESSION_NAME"})};
  if (role.arn.empty()) {
    return InvalidArgumentError(
        "AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN, the role to assume");
  }
  if (role.session_name.empty()) role.session_name = "strata";
  std::string endpoint =
      FirstSet("", variables, {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"});
  if (endpoint.empty()) {
    const std::string region =
        FirstSet("", variables, {"AWS_REGION", "AWS_DEFAULT_REGION"});
    endpoint = AwsEndpoint("sts", region.empty() ? default_region : region);
  }
  ASSIGN_OR_RETURN(role.address, ParseAddress("STS endpoint", endpoint));
  role.address.path += "/";
  return role;
}

StatusOr<Role> ContainerRole(const std::string& uri,
                             const Variables& variables) {
  const std::string what = "container credentials URI";
  const size_t scheme = uri.find("://");
  if (scheme == uri.npos || !IsVisibleAscii(uri)) {
    return InvalidArgumentError(Format(
        "invalid {}: expected http[s]://HOST/PATH, without spaces", what));
  }
  Role role = {
      .kind = Role::Kind::kContainer,
      .token_file =
          FirstSet("", variables, {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"}),
      .token = FirstSet("", variables, {"AWS_CONTAINER_AUTHORIZATION_TOKEN"})};
  const size_t path = std::min(uri.find_first_of("/?", scheme + 3), uri.size());
  ASSIGN_OR_RETURN(role.address, ParseAddress(what, uri.substr(0, path)));
  role.address.path = (uri[path] == '/' ? "" : "/") + uri.substr(path);
  ASSIGN_OR_RETURN(const rpc::Endpoint endpoint,
                   rpc::ParseEndpoint(role.address.url, /*tls=*/false));
  if (!endpoint.tls && !IsLocalAgent(endpoint.host)) {
    return InvalidArgumentError(
        Format("AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, because {} "
               "is neither a loopback address nor the agent of ECS or EKS",
               Quoted(endpoint.host)));
  }
  return role;
}

StatusOr<std::string> ReadToken(const Role& role, Env* env) {
  std::string token = role.token;
  if (!role.token_file.empty()) {
    ASSIGN_OR_RETURN(token,
                     ReadFileOrPipe(env, role.token_file, kMaxRoleBytes));
    token = Trimmed(token.substr(token.starts_with("\xef\xbb\xbf") ? 3 : 0));
    if (token.empty())
      return InvalidArgumentError(Format("{} is empty", role.token_file));
  }
  if (std::ranges::any_of(token, [](char c) { return c < ' ' || c > '~'; })) {
    return InvalidArgumentError(
        Format("{} must be one line of printable ASCII",
               role.token_file.empty() ? "the token" : role.token_file));
  }
  return token;
}

rpc::FetchRequest SessionRequest(const Role& role, const std::string& token) {
  rpc::FetchRequest request = {.url = role.address.url,
                               .path = role.address.path,
                               .own_connection = true,
                               .max_response_bytes = kMaxRoleBytes,
                               .host = role.address.host};
  if (role.kind == Role::Kind::kContainer) {
    request.headers.emplace_back("Accept", "application/json");
    if (!token.empty()) request.headers.emplace_back("Authorization", token);
    return request;
  }
  request.method = "POST";
  request.headers.emplace_back("Content-Type",
                               "application/x-www-form-urlencoded");
  request.body = CanonicalQuery({{"Action", "AssumeRoleWithWebIdentity"},
                                 {"Version", "2011-06-15"},
                                 {"RoleArn", role.arn},
                                 {"RoleSessionName", role.session_name},
                                 {"WebIdentityToken", token}});
  return request;
}

// STS responds in XML, and an agent in JSON.
StatusOr<Session> ParseSession(const Role& role, const std::string& body) {
  const bool is_xml = role.kind == Role::Kind::kWebIdentity;
  const JsonFields json(body);
  const auto field = [&](const char* name) {
    if (is_xml) return Trimmed(ElementText(body, name));
    return json.String(name).value_or("");
  };
  Credentials credentials = {
      .access_key_id = field("AccessKeyId"),
      .secret_access_key = field("SecretAccessKey"),
      .session_token = field(is_xml ? "SessionToken" : "Token")};
  const std::string expiration = field("Expiration");
  // An agent may hand out a permanent key.
  const std::optional<int64_t> expires =
      expiration.empty() && !is_xml ? std::numeric_limits<int64_t>::max()
                                    : ParseTimestamp(expiration);
  if (!expires || credentials.access_key_id.empty() ||
      credentials.secret_access_key.empty() ||
      !IsVisibleAscii(credentials.access_key_id + credentials.session_token)) {
    return UnavailableError(Format(
        "{} returned no valid credentials; check that it is the right endpoint",
        role.address.url));
  }
  return Session{std::move(credentials), *expires};
}

Status ExplainRefusal(const Role& role, const rpc::HttpResponse& response,
                      const std::string& token) {
  const std::string code = ElementText(response.body, "Code");
  const std::string reason =
      code.empty()
          ? Trimmed(response.body)
          : Format("{}: {}", code, ElementText(response.body, "Message"));
  const std::string said =
      Format("{} returned {} ({})", role.address.url, response.status,
             WithoutSecrets(reason, {.session_token = token}));
  if (IsTransient(response)) return UnavailableError(said);
  return Status(
      Code::kUnauthenticated,
      said + (role.kind == Role::Kind::kWebIdentity
                  ? Format(": check that the token in {} is current, and that "
                           "the role's trust policy accepts it",
                           role.token_file)
                  : ": check the authorization token, and that the task or the "
                    "service account has a role"));
}

}  // namespace

std::string Role::Name() const {
  return kind == Kind::kWebIdentity ? Format("the role {}", arn)
                                    : "the container's role";
}

StatusOr<std::optional<Role>> FindRole(const Variables& variables,
                                       const std::string& region) {
  const std::string token_file =
      FirstSet("", variables, {"AWS_WEB_IDENTITY_TOKEN_FILE"});
  const std::string relative =
      FirstSet("", variables, {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"});
  const std::string full =
      FirstSet("", variables, {"AWS_CONTAINER_CREDENTIALS_FULL_URI"});
  std::optional<Role> role;
  if (!token_file.empty()) {
    ASSIGN_OR_RETURN(role, WebIdentityRole(token_file, variables, region));
  } else if (relative.starts_with('/')) {
    ASSIGN_OR_RETURN(
        role, ContainerRole("http://" + (kEcsAgent + relative), variables));
  } else if (!relative.empty()) {
    return InvalidArgumentError(
        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with a slash");
  } else if (!full.empty()) {
    ASSIGN_OR_RETURN(role, ContainerRole(full, variables));
  }
  return role;
}

StatusOr<Session> AssumeRole(const Role& role, Env* env,
                             const Transport& transport) {
  // The codes of these two steps must not pass for facts about an object.
  const auto token = ReadToken(role, env);
  if (!token.ok()) return UnavailableError(token.status().message());
  const auto response = transport(SessionRequest(role, *token));
  if (response.status().code() == Code::kCanceled) return response.status();
  if (!response.ok()) return UnavailableError(response.status().message());
  if (response->status != 200) return ExplainRefusal(role, *response, *token);
  return ParseSession(role, response->body);
}

}  // namespace strata::archive::s3
