#include "extras/archive/store/s3/credentials.h"

#include <algorithm>
#include <vector>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::archive::s3 {
namespace {

// Removes the first line from `text` and returns it, trimmed. Byte order marks
// and the no-break spaces of text pasted from a web page count as spaces.
std::string TakeLine(std::string_view* text) {
  const size_t end = std::min(text->find_first_of("\r\n"), text->size());
  std::string line(text->substr(0, end));
  const size_t newline = text->substr(end).starts_with("\r\n") ? 2 : 1;
  text->remove_prefix(std::min(end + newline, text->size()));
  for (const std::string_view space : {"\xef\xbb\xbf", "\xc2\xa0"}) {
    for (size_t at = 0; (at = line.find(space, at)) != line.npos;) {
      line.replace(at, space.size(), space.size(), ' ');
    }
  }
  return Trimmed(line);
}

// `text` without its quotes, or else without a comment after white space.
std::string Unquoted(std::string_view text) {
  const std::string value = Trimmed(text);
  if (value.starts_with('"') || value.starts_with('\'')) {
    const size_t end = value.find(value[0], 1);
    if (end != value.npos) return value.substr(1, end - 1);
  }
  size_t end = value.size();
  for (const char* const comment : {" #", " ;", "\t#", "\t;"}) {
    end = std::min(end, value.find(comment));
  }
  return Trimmed(value.substr(0, end));
}

// `text` without a leading `word` and the white space after that.
std::string WithoutWord(const std::string& text, const std::string& word) {
  const bool has =
      text.starts_with(word + " ") || text.starts_with(word + "\t");
  return has ? Trimmed(text.substr(word.size())) : text;
}

std::string* FieldNamed(const std::string& name, Credentials* credentials) {
  if (name == "aws_access_key_id") return &credentials->access_key_id;
  if (name == "aws_secret_access_key") return &credentials->secret_access_key;
  if (name == "aws_session_token") return &credentials->session_token;
  return nullptr;
}

Status ParseSetting(const std::string& line, Credentials* credentials) {
  const size_t equals = line.find_first_of("=:");
  if (equals == line.npos) {
    return InvalidArgumentError("expected NAME = VALUE or [PROFILE]");
  }
  const std::string name =
      WithoutWord(Lower(Trimmed(line.substr(0, equals))), "export");
  std::string* const field = FieldNamed(name, credentials);
  if (field == nullptr) return Status::Ok();
  const std::string value = Unquoted(line.substr(equals + 1));
  if (!field->empty() && *field != value) {
    return InvalidArgumentError(
        Format("{} is set twice, to different values", name));
  }
  *field = value;
  return Status::Ok();
}

// `spell` gives a setting's name as it is written in the source.
Status CheckCredentials(Credentials credentials,
                        std::string (*spell)(std::string_view)) {
  for (const std::string_view name :
       {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"}) {
    const std::string* const value = FieldNamed(Lower(name), &credentials);
    if (value->empty() && value != &credentials.session_token) {
      return InvalidArgumentError(Format("{} is missing", spell(name)));
    }
    // The other two are sent in headers.
    if (value != &credentials.secret_access_key && !IsVisibleAscii(*value)) {
      return InvalidArgumentError(Format(
          "{} contains a space, or a character that is not printable ASCII",
          spell(name)));
    }
  }
  return Status::Ok();
}

}  // namespace

bool IsVisibleAscii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c < 0x7f; });
}

StatusOr<Credentials> CredentialsOf(const Variables& variables) {
  const Credentials credentials = {
      .access_key_id = FirstSet("", variables, {"AWS_ACCESS_KEY_ID"}),
      .secret_access_key = FirstSet("", variables, {"AWS_SECRET_ACCESS_KEY"}),
      .session_token = FirstSet("", variables, {"AWS_SESSION_TOKEN"})};
  const auto unchanged = [](std::string_view name) {
    return std::string(name);
  };
  RETURN_IF_ERROR(
      CheckCredentials(credentials, unchanged).WithContext("S3 credentials"));
  return credentials;
}

StatusOr<Credentials> ParseCredentials(std::string_view text,
                                       const std::string& profile) {
  if (text.find('\0') != text.npos) {
    return InvalidArgumentError("it is UTF-16 or binary; save it as UTF-8");
  }
  Credentials credentials;
  std::vector<std::string> profiles;
  for (int number = 1; !text.empty(); ++number) {
    const std::string line = TakeLine(&text);
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (line[0] == '[' && line.find(']') != line.npos) {
      const std::string name = Trimmed(line.substr(1, line.find(']') - 1));
      profiles.push_back(Unquoted(WithoutWord(name, "profile")));
    } else if (profile == (profiles.empty() ? "default" : profiles.back())) {
      RETURN_IF_ERROR(ParseSetting(line, &credentials)
                          .WithContext(Format("line {}", number)));
    }
  }
  if (credentials.access_key_id.empty() && !profiles.empty() &&
      std::ranges::count(profiles, profile) == 0) {
    return InvalidArgumentError(
        Format("it has no profile {}; set AWS_PROFILE to one of {}",
               Quoted(profile), QuotedShort(Join(profiles, ","), 200)));
  }
  RETURN_IF_ERROR(CheckCredentials(credentials, Lower)
                      .WithContext(Format("profile {}", Quoted(profile))));
  return credentials;
}

}  // namespace strata::archive::s3
