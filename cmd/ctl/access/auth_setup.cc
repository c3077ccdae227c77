#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <istream>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/cli/encoding.h"
#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/live/patience.h"
#include "rpc/x509/identity.h"
#include "rpc/x509/pem.h"
#include "snapshot/db_snapshot.h"

namespace strata::ctl {
namespace {

constexpr char kRootName[] = "root";
constexpr size_t kMaxPasswordFileBytes = 4096;
constexpr size_t kMaxCertFileBytes = 1 << 20;

struct SetupOptions {
  std::string password_file = {};
  Duration wait{};
};

// No request shows whether a certificate identifies a user until authentication
// is enabled. This temporary user can disable it again if it does not.
struct RescueUser {
  std::string name = {};
  std::string password = {};
};

// Reads from a stream, so that the file may be a pipe.
StatusOr<std::string> ReadPasswordFile(Context& context,
                                       const std::string& path) {
  std::ifstream file;
  if (path != "-") file.open(path, std::ios::binary);
  std::istream& in = path == "-" ? *context.in : file;
  if (!in) return ErrnoError(Format("open {}", path), errno);
  std::array<char, kMaxPasswordFileBytes + 1> bytes = {};
  in.read(bytes.data(), bytes.size());
  if (in.bad()) return ErrnoError(Format("read {}", path), errno);
  const auto size = static_cast<size_t>(in.gcount());
  std::string password = text::DecodeText({bytes.data(), size});
  // Drop the end of the last line that is not blank, and all after it.
  const size_t last = password.find_last_not_of(" \t\r\n");
  const size_t end =
      last == std::string::npos ? 0 : password.find_first_of("\r\n", last);
  password = password.substr(0, end);
  if (size > kMaxPasswordFileBytes || password.empty() ||
      password.find_first_of("\r\n") != std::string::npos) {
    return InvalidArgumentError(Format(
        "{} must hold only the password, on one line of at most 4 KiB", path));
  }
  constexpr std::string_view kBlanks = " \t";
  if (kBlanks.find(password.front()) != std::string_view::npos ||
      kBlanks.find(password.back()) != std::string_view::npos) {
    *context.err << "Warning: the password in " << path
                 << " begins or ends with a blank, which is part of it\n";
  }
  return password;
}

// Without a password, any other certificate would lock the caller out.
bool NamesRoot(Env* env, const std::string& cert_file) {
  const StatusOr<std::string> pem = ReadFile(env, cert_file, kMaxCertFileBytes);
  if (!pem.ok()) return false;
  const auto chain = rpc::x509::ReadCertificates({cert_file, *pem});
  return chain.ok() &&
         rpc::x509::IdentityOf(chain->all.front().get()).common_name ==
             kRootName;
}

// Derived from root's private key, so that another run can take over from one
// that was interrupted.
StatusOr<RescueUser> RescueUserOf(Env* env, const std::string& key_file) {
  constexpr size_t kNameDigits = 8;
  ASSIGN_OR_RETURN(const std::string key,
                   ReadFile(env, key_file, kMaxCertFileBytes));
  snapshot::Sha256 hash;
  hash.Update("stratactl auth setup\n");
  hash.Update(key);
  const std::string digits = ToHex(hash.Finish());
  return RescueUser{.name = "setup-" + digits.substr(0, kNameDigits),
                    .password = digits.substr(kNameDigits)};
}

bool IsPlaintext(const std::string& endpoint) {
  return endpoint.starts_with("http://") || endpoint.starts_with("unix:");
}

template <typename Request>
Status CallAuth(Context& context, const std::string& method,
                const Request& request,
                const client::CallSettings& settings = {}) {
  return context
      .CallBytes("/etcdserverpb.Auth/" + method, request.SerializeAsString(),
                 settings)
      .status();
}

bool AlreadyExists(const Status& status) {
  return status.reason() == Reason::kUserExists ||
         status.reason() == Reason::kRoleExists;
}

bool IsDisabled(const Status& login) {
  return login.reason() == Reason::kAuthNotEnabled;
}

bool HasNoPassword(const Status& login) {
  return login.reason() == Reason::kNoPasswordUser;
}

StatusOr<etcdserverpb::AuthenticateResponse> LogIn(
    Context& context, const std::string& user, const std::string& password) {
  etcdserverpb::AuthenticateRequest login;
  login.set_name(user);
  login.set_password(password);
  return Call<etcdserverpb::AuthenticateResponse>(
      context, "/etcdserverpb.Auth/Authenticate", login);
}

Status DropUser(Context& context, const std::string& user) {
  etcdserverpb::AuthUserDeleteRequest remove;
  remove.set_name(user);
  return CallAuth(context, "UserDelete", remove);
}

// With a password, replaces an existing root: a user that was created without
// a password cannot be given one.
Status CreateRoot(Context& context, const std::string& password) {
  etcdserverpb::AuthUserAddRequest add;
  add.set_name(kRootName);
  add.set_password(password);
  add.mutable_options()->set_no_password(password.empty());
  Status added = CallAuth(context, "UserAdd", add);
  if (!AlreadyExists(added)) return added;
  if (password.empty()) return Status::Ok();
  RETURN_IF_ERROR(DropUser(context, kRootName));
  return CallAuth(context, "UserAdd", add);
}

Status GrantRootRole(Context& context, const std::string& user) {
  etcdserverpb::AuthRoleAddRequest role;
  role.set_name(kRootName);
  Status added = CallAuth(context, "RoleAdd", role);
  if (!added.ok() && !AlreadyExists(added)) return added;
  etcdserverpb::AuthUserGrantRoleRequest grant;
  grant.set_user(user);
  grant.set_role(kRootName);
  return CallAuth(context, "UserGrantRole", grant);
}

Status EnableWithRoot(Context& context, const std::string& password) {
  RETURN_IF_ERROR(CreateRoot(context, password));
  RETURN_IF_ERROR(GrantRootRole(context, kRootName));
  return CallAuth(context, "AuthEnable", etcdserverpb::AuthEnableRequest());
}

Status CreateRescueUser(Context& context, const RescueUser& rescue) {
  etcdserverpb::AuthUserAddRequest add;
  add.set_name(rescue.name);
  add.set_password(rescue.password);
  Status added = CallAuth(context, "UserAdd", add);
  if (!added.ok() && !AlreadyExists(added)) return added;
  return GrantRootRole(context, rescue.name);
}

// Succeeds only if the certificate identifies root.
Status DeleteRescueUser(Context& context, const RescueUser& rescue) {
  ASSIGN_OR_RETURN(const auto list, Call<etcdserverpb::AuthUserListResponse>(
                                        context, "/etcdserverpb.Auth/UserList",
                                        etcdserverpb::AuthUserListRequest()));
  if (std::ranges::count(list.users(), rescue.name) == 0) return Status::Ok();
  return DropUser(context, rescue.name);
}

// A member that has not yet applied AuthEnable ignores the certificate. It has
// caught up by the time it refuses, so each member does that at most once.
Status DeleteRescueUserOnAnyMember(Context& context, const RescueUser& rescue) {
  constexpr int kMembersMax = 9;
  Status status = DeleteRescueUser(context, rescue);
  for (int retry = 0; retry < kMembersMax && IsRefusal(status); ++retry) {
    status = DeleteRescueUser(context, rescue);
  }
  return status;
}

// A refusal means that there is no rescue user: no setup is in progress.
Status DisableAgain(Context& context, const RescueUser& rescue) {
  ASSIGN_OR_RETURN(const auto login,
                   LogIn(context, rescue.name, rescue.password));
  RETURN_IF_ERROR(CallAuth(
      context, "AuthDisable", etcdserverpb::AuthDisableRequest(),
      {.as = client::CallSettings::As::kToken, .token = login.token()}));
  return DropUser(context, rescue.name);
}

// Sets *enabled if this call enabled authentication.
line::Outcome TryWithCertificate(Context& context, const RescueUser& rescue,
                                 bool* enabled) {
  // This login fails; its error shows whether authentication is enabled.
  Status status = LogIn(context, kRootName, "").status();
  if (IsDisabled(status)) {
    status = CreateRescueUser(context, rescue);
    if (status.ok()) status = EnableWithRoot(context, "");
    *enabled = status.ok();
  } else if (IsRefusal(status) || HasNoPassword(status)) {
    status = Status::Ok();
  } else {
    RETURN_IF_ERROR(status);
  }
  if (status.ok()) status = DeleteRescueUserOnAnyMember(context, rescue);
  if (status.ok()) return {};
  constexpr char kUnfinished[] = "auth setup is unfinished; run it again";
  if (!IsRefusal(status)) return status.WithContext(kUnfinished);
  const Status undone = DisableAgain(context, rescue);
  if (!undone.ok() && !IsRefusal(undone)) {
    return undone.WithContext(kUnfinished);
  }
  return {status.WithContext(
              Format("{} the client certificate does not identify root; the "
                     "members need --client-cert-auth",
                     undone.ok() ? "authentication stays disabled, because"
                                 : "authentication is enabled, but")),
          line::Exit::kBadConnection};
}

// Sets *enabled if this call enabled authentication.
line::Outcome TryWithPassword(Context& context, const std::string& password,
                              bool* enabled) {
  Status status = LogIn(context, kRootName, password).status();
  if (IsDisabled(status)) {
    RETURN_IF_ERROR(EnableWithRoot(context, password));
    *enabled = true;
    status = LogIn(context, kRootName, password).status();
  }
  if (HasNoPassword(status)) {
    return {FailedPreconditionError(
                "authentication is enabled, but root was created without a "
                "password and cannot get one; run `auth disable` with root's "
                "certificate, and then `auth setup` with the password"),
            line::Exit::kBadConnection};
  }
  if (!IsRefusal(status)) return status;
  return {status.WithContext(
              "authentication is enabled, but the password is not root's"),
          line::Exit::kBadConnection};
}

line::Outcome Setup(Context& context, const SetupOptions& options) {
  ClientOptions& client = context.client;
  if (!context.arguments.empty() ||
      (!client.user.empty() && client.user != kRootName)) {
    return line::Outcome::BadArguments(
        "auth setup takes no arguments, and no --user but root");
  }
  std::string password = client.password;
  if (!options.password_file.empty()) {
    const auto read = ReadPasswordFile(context, options.password_file);
    if (!read.ok()) return {read.status(), line::Exit::kBadArguments};
    password = *read;
  }
  if (password.empty() && !NamesRoot(context.env, client.tls.cert_file)) {
    return line::Outcome::BadArguments(
        "auth setup needs root's password, in --password-file or "
        "ETCDCTL_PASSWORD, or a certificate with the common name root in "
        "--cert");
  }
  if (password.empty() && std::ranges::any_of(client.endpoints, IsPlaintext)) {
    return line::Outcome::BadArguments(
        "a certificate identifies root only over TLS; use https:// in "
        "--endpoints, or give root a password with --password-file");
  }
  client.user.clear();
  client.password.clear();
  context.ask_password = false;
  RETURN_IF_ERROR(context.channel().status());
  RescueUser rescue;
  if (password.empty()) {
    ASSIGN_OR_RETURN(rescue, RescueUserOf(context.env, client.tls.key_file));
  }
  const Patience patience(options.wait);
  bool enabled = false;
  line::Outcome outcome;
  do {
    outcome = password.empty() ? TryWithCertificate(context, rescue, &enabled)
                               : TryWithPassword(context, password, &enabled);
  } while (outcome.exit_code() == static_cast<int>(line::Exit::kError) &&
           patience.Pause());
  if (outcome.exit_code() != 0) return outcome;
  context.output->Say(enabled ? "Authentication Enabled"
                              : "Authentication is already enabled");
  return {};
}

}  // namespace

void AddAuthSetup(Command* auth) {
  const auto options = std::make_shared<SetupOptions>();
  Command* const setup =
      auth->Add("setup", "Creates the user root and enables authentication");
  setup->flags.Add("password-file", &options->password_file,
                   "File with root's password; - for standard input");
  setup->flags.Add("wait", &options->wait,
                   "How long to wait for the cluster to respond");
  setup->notes =
      "The password may also be in ETCDCTL_PASSWORD or --password. Without "
      "one,\n"
      "--cert must be root's certificate, and root gets no password.\n"
      "It may be repeated: if authentication is enabled, it changes nothing, "
      "and\n"
      "exits with 2 unless these credentials are root's. Example\n"
      "  auth setup --password-file /run/secrets/root-password --wait 2m";
  setup->run = [options](Context& context) { return Setup(context, *options); };
}

}  // namespace strata::ctl
