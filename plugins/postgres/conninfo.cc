#include "plugins/postgres/conninfo.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <memory>

#include "plugins/postgres/libpq.h"
#include "plugins/postgres/libpq_api.h"

namespace strata::postgres {
namespace {

using OwnedOptions =
    std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)>;

constexpr std::string_view kBlanks = " \t\n\r";

// libpq's message is not requested, because it quotes the string.
OwnedOptions ParseOptions(const std::string& connection) {
  return {PQconninfoParse(connection.c_str(), nullptr), PQconninfoFree};
}

Keywords ToKeywords(const OwnedOptions& options) {
  Keywords keywords;
  for (const PQconninfoOption* option = options.get();
       option != nullptr && option->keyword != nullptr; ++option) {
    if (option->val != nullptr) keywords[option->keyword] = option->val;
  }
  return keywords;
}

// What follows the user and the password, which end at the first @ before a /.
std::string_view AfterLogin(std::string_view uri) {
  uri.remove_prefix(uri.find("://") + 3);
  const size_t end = uri.find_first_of("@/");
  if (end != std::string_view::npos && uri[end] == '@') {
    uri.remove_prefix(end + 1);
  }
  return uri;
}

// Each is NAME=VALUE if the string is well-formed and has no quoted value.
std::vector<std::string> ListParameters(std::string_view connection) {
  if (!IsUri(connection)) return SplitAt(connection, ' ');
  const std::string_view rest = AfterLogin(connection);
  const size_t query = rest.find('?');
  if (query == std::string_view::npos ||
      rest.substr(0, query).find('@') != std::string_view::npos) {
    return {};
  }
  return SplitAt(rest.substr(query + 1), '&');
}

// Empty if there is none, or if it may be the rest of a password or of a quoted
// value.
std::string FindUnknownParameter(std::string_view connection) {
  bool in_secret = false;
  for (const std::string& parameter : ListParameters(connection)) {
    std::string name = parameter.substr(0, parameter.find('='));
    const bool is_name =
        !name.empty() && name.size() < parameter.size() &&
        name.find_first_not_of(
            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
            ".") == std::string::npos;
    const bool known = is_name && IsLibpqKeyword(name);
    if (is_name && !known && !in_secret) return name;
    in_secret = (in_secret && !known) || name.ends_with("password") ||
                parameter.contains('\'');
  }
  return "";
}

bool IsIntegerIn(const std::string& text, int64_t least, int64_t most) {
  char* end = nullptr;
  const int64_t value = std::strtoll(text.c_str(), &end, 10);
  return end != text.c_str() && value >= least && value <= most &&
         std::string_view(end).find_first_not_of(kBlanks) ==
             std::string_view::npos;
}

// libpq checks these only when it has chosen the host, and then reports them
// like an unreachable server.
bool IsUsable(const std::string& keyword, const std::string& value) {
  if (keyword == "port") {
    return std::ranges::all_of(SplitAt(value, ','), [](const auto& port) {
      return port.empty() || IsIntegerIn(port, 1, 65535);
    });
  }
  if (keyword == "host") {
    return std::ranges::all_of(SplitAt(value, ','), [](const auto& host) {
      return host.starts_with('/') || host.find('@', 1) == std::string::npos;
    });
  }
  const bool is_number =
      keyword.starts_with("keepalives") || keyword == "tcp_user_timeout";
  return !is_number || value.empty() ||
         IsIntegerIn(value, INT32_MIN, INT32_MAX);
}

// In "user= password=x", the user is "password=x".
bool IncludesPassword(const std::string& keyword, const std::string& value) {
  const size_t at = value.find("password=");
  const bool is_free_text =
      keyword == "options" || keyword.ends_with("application_name");
  return !keyword.ends_with("password") &&
         (is_free_text ? at == 0 : at != std::string::npos);
}

Status MalformedError(const std::string& detail) {
  return InvalidArgumentError(
      "the connection string is malformed" + detail +
      "; write \"host=H dbname=D user=U\" with special values in single "
      "quotes, or \"postgresql://H/D?user=U\" with special characters "
      "percent-encoded");
}

}  // namespace

Status CheckConnectionString(const std::string& connection) {
  STRATA_RETURN_IF_ERROR(LoadLibpq());
  if (connection.contains('\0')) return MalformedError("");
  const OwnedOptions options = ParseOptions(connection);
  if (options == nullptr) {
    const std::string unknown = FindUnknownParameter(connection);
    if (unknown.empty()) return MalformedError("");
    return InvalidArgumentError(
        "the connection string is malformed: this libpq has no parameter " +
        unknown +
        "; remove it, or upgrade libpq. A setting of the server goes into the "
        "parameter options, as -cNAME=VALUE");
  }
  for (const auto& [keyword, value] : ToKeywords(options)) {
    if (IncludesPassword(keyword, value)) {
      return InvalidArgumentError(
          "the connection string's " + keyword +
          " includes the password; check for an empty value or a missing "
          "space");
    }
    if (!IsUsable(keyword, value)) {
      return MalformedError(": its " + keyword + " is invalid");
    }
  }
  return Status::Ok();
}

Keywords ParseConnectionString(const std::string& connection) {
  return ToKeywords(ParseOptions(connection));
}

Keywords KeywordsOf(pg_conn* connection) {
  return ToKeywords({PQconninfo(connection), PQconninfoFree});
}

bool IsUri(std::string_view connection) {
  return connection.starts_with("postgres://") ||
         connection.starts_with("postgresql://");
}

// A URI may have JDBC's ssl=true.
bool IsLibpqKeyword(std::string_view keyword) {
  return ParseOptions("postgresql:///?" + std::string(keyword) + "=true") !=
         nullptr;
}

bool MayMisplacePassword(std::string_view connection) {
  if (!IsUri(connection)) return false;
  const std::string_view rest = AfterLogin(connection);
  const size_t at = rest.substr(0, rest.find('?')).find('@');
  const size_t colon = connection.find(':', connection.find("://") + 3);
  return at != std::string_view::npos &&
         colon < connection.size() - rest.size() + at;
}

std::vector<std::string> SplitAt(std::string_view text, char separator) {
  std::vector<std::string> items(1);
  for (const char c : text) {
    if (c == separator) {
      items.emplace_back();
    } else {
      items.back() += c;
    }
  }
  return items;
}

}  // namespace strata::postgres
