#include <array>
#include <cerrno>
#include <fstream>
#include <istream>
#include <memory>
#include <string>
#include <string_view>

#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/live/patience.h"
#include "cmd/text/encoding.h"
#include "rpc/x509/identity.h"
#include "rpc/x509/pem.h"

namespace strata::ctl {
namespace {

constexpr char kRootName[] = "root";
constexpr size_t kMaxPasswordFileBytes = 4096;
constexpr size_t kMaxCertFileBytes = 1 << 20;

struct SetupOptions {
  std::string password_file = {};
  Duration wait{};
};

// Reads from a stream, so that the file may be a pipe.
StatusOr<std::string> ReadPasswordFile(Context& context,
                                       const std::string& path) {
  std::ifstream file;
  if (path != "-") file.open(path, std::ios::binary);
  std::istream& in = path == "-" ? *context.in : file;
  if (!in) return ErrnoError("open " + path, errno);
  std::array<char, kMaxPasswordFileBytes + 1> bytes = {};
  in.read(bytes.data(), bytes.size());
  if (in.bad()) return ErrnoError("read " + path, errno);
  const auto size = static_cast<size_t>(in.gcount());
  std::string password = text::DecodeText({bytes.data(), size});
  // Drop the end of the last line that is not blank, and all after it.
  const size_t last = password.find_last_not_of(" \t\r\n");
  const size_t end =
      last == std::string::npos ? 0 : password.find_first_of("\r\n", last);
  password = password.substr(0, end);
  if (size > kMaxPasswordFileBytes || password.empty() ||
      password.find_first_of("\r\n") != std::string::npos) {
    return InvalidArgumentError(
        path + " must hold only the password, on one line of at most 4 KiB");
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

template <typename Request>
Status CallAuth(Context& context, const std::string& method,
                const Request& request) {
  return context
      .CallBytes("/etcdserverpb.Auth/" + method, request.SerializeAsString(),
                 {})
      .status();
}

bool AlreadyExists(const Status& status) {
  return status.message().ends_with("name already exists");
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
  etcdserverpb::AuthUserDeleteRequest remove;
  remove.set_name(kRootName);
  RETURN_IF_ERROR(CallAuth(context, "UserDelete", remove));
  return CallAuth(context, "UserAdd", add);
}

Status EnableWithRoot(Context& context, const std::string& password) {
  RETURN_IF_ERROR(CreateRoot(context, password));
  etcdserverpb::AuthRoleAddRequest role;
  role.set_name(kRootName);
  Status added = CallAuth(context, "RoleAdd", role);
  if (!added.ok() && !AlreadyExists(added)) return added;
  etcdserverpb::AuthUserGrantRoleRequest grant;
  grant.set_user(kRootName);
  grant.set_role(kRootName);
  RETURN_IF_ERROR(CallAuth(context, "UserGrantRole", grant));
  return CallAuth(context, "AuthEnable", etcdserverpb::AuthEnableRequest());
}

// Sets *enabled if this call enabled authentication.
line::Outcome TrySetup(Context& context, const std::string& password,
                       bool* enabled) {
  etcdserverpb::AuthenticateRequest login;
  login.set_name(kRootName);
  login.set_password(password);
  Status status = CallAuth(context, "Authenticate", login);
  if (status.message().ends_with("authentication is not enabled")) {
    RETURN_IF_ERROR(EnableWithRoot(context, password));
    *enabled = true;
    status = CallAuth(context, "Authenticate", login);
  }
  if (password.empty()) {
    // The login was bound to fail; the certificate has to identify root.
    status = CallAuth(context, "UserList", etcdserverpb::AuthUserListRequest());
  }
  if (!IsRefusal(status)) return status;
  return {status.WithContext(
              std::string("authentication is enabled, but the ") +
              (password.empty() ? "client certificate does not identify root; "
                                  "the members need --client-cert-auth"
                                : "password is not root's")),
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
  client.user.clear();
  client.password.clear();
  context.ask_password = false;
  RETURN_IF_ERROR(context.channel().status());
  const Patience patience(options.wait);
  bool enabled = false;
  line::Outcome outcome;
  do {
    outcome = TrySetup(context, password, &enabled);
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
