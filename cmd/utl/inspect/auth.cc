#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/inspect/commands.h"
#include "cmd/utl/readers/db_reader.h"
#include "engine/backend.h"
#include "node/proto/auth.pb.h"

namespace strata::utl {
namespace {

struct AuthArguments {
  Target target;
  std::string user;
  std::string name;  // the user too, as an option
};

constexpr std::string_view kRoot = "root";

// The auth tables of a file.
struct AuthTables {
  bool enabled = false;
  std::map<std::string, authpb::User> users;
  std::map<std::string, authpb::Role> roles;
};

template <typename Message>
void ReadTable(engine::Table table, DbReader* reader,
               std::map<std::string, Message>* messages) {
  reader->ForEach(engine::TableName(table), [&](const Record& record) {
    Message message;
    if (message.ParseFromArray(record.value.data(),
                               static_cast<int>(record.value.size()))) {
      (*messages)[std::string(record.key)] = std::move(message);
    } else {
      reader->faults()->Add(DataLossError(Format("{}: {} cannot be read",
                                                 engine::TableName(table),
                                                 Printable(record.key))));
    }
    return true;
  });
}

StatusOr<AuthTables> ReadTables(const Context& context, const Target& target) {
  ASSIGN_OR_RETURN(const std::string path, DatabasePath(context.env, target));
  ASSIGN_OR_RETURN(const auto reader, DbReader::Open(context, path));
  AuthTables tables;
  reader->ForEach(engine::TableName(engine::Table::kAuth),
                  [&](const Record& record) {
                    if (record.key == "authEnabled")
                      tables.enabled = record.value == "\1";
                    return true;
                  });
  ReadTable(engine::Table::kAuthUsers, reader.get(), &tables.users);
  ReadTable(engine::Table::kAuthRoles, reader.get(), &tables.roles);
  RETURN_IF_ERROR(reader->Finish());
  return tables;
}

std::string Joined(const authpb::User& user) {
  std::string text;
  for (const std::string& role : user.roles()) {
    text += (text.empty() ? "" : ", ") + Printable(role);
  }
  return text;
}

Status ListUsers(const Context& context, const AuthArguments& options) {
  ASSIGN_OR_RETURN(const AuthTables tables,
                   ReadTables(context, options.target));
  Rows rows(context, {{"user", 12}, {"logs_in_by", 12}, {"roles", 0}});
  for (const auto& [name, user] : tables.users) {
    rows.Add({Printable(name),
              user.options().no_password() ? "certificate" : "password",
              Joined(user)});
  }
  rows.Finish();
  if (!tables.enabled && context.format == OutputFormat::kSimple) {
    *context.out
        << "authentication is not enabled: all clients have full access\n";
  }
  return Status::Ok();
}

std::string TypeText(const authpb::Permission& permission) {
  switch (permission.permtype()) {
    case authpb::Permission::READ:
      return "read";
    case authpb::Permission::WRITE:
      return "write";
    case authpb::Permission::READWRITE:
      return "read and write";
    default:
      return "unknown";
  }
}

// "a", "a to c", "from a on".
std::string RangeText(const authpb::Permission& permission) {
  std::string key = Printable(permission.key());
  if (permission.range_end().empty()) return key;
  if (permission.range_end() == std::string(1, '\0')) {
    return Format("from {} on", key);
  }
  return Format("{} to {}", key, Printable(permission.range_end()));
}

void AddRole(const std::string& name, const AuthTables& tables, Rows* rows) {
  if (name == kRoot) {
    rows->Add({Printable(name), "everything", "all keys"});
    return;
  }
  const auto role = tables.roles.find(name);
  if (role == tables.roles.end() || role->second.keypermission().empty()) {
    rows->Add({Printable(name), "nothing", ""});
    return;
  }
  for (const authpb::Permission& each : role->second.keypermission()) {
    rows->Add({Printable(name), TypeText(each), RangeText(each)});
  }
}

Rows PermissionRows(const Context& context) {
  return Rows(context, {{"role", 12}, {"may", 14}, {"keys", 0}});
}

Status ListRoles(const Context& context, const AuthArguments& options) {
  ASSIGN_OR_RETURN(const AuthTables tables,
                   ReadTables(context, options.target));
  Rows rows = PermissionRows(context);
  for (const auto& [name, role] : tables.roles) AddRole(name, tables, &rows);
  rows.Finish();
  return Status::Ok();
}

// With --name, the first positional argument is the file, not the user.
Status PlaceArguments(AuthArguments* options) {
  if (options->name.empty()) {
    return options->user.empty()
               ? InvalidArgumentError("a user name is required")
               : Status::Ok();
  }
  if (!options->target.file.empty()) {
    return InvalidArgumentError("specify either USER or --name, not both");
  }
  options->target.file = std::exchange(options->user, options->name);
  return Status::Ok();
}

Status ShowUser(const Context& context, const AuthArguments& given) {
  AuthArguments options = given;
  RETURN_IF_ERROR(PlaceArguments(&options));
  ASSIGN_OR_RETURN(const AuthTables tables,
                   ReadTables(context, options.target));
  const auto user = tables.users.find(options.user);
  if (user == tables.users.end()) {
    return NotFoundError(
        Format("there is no user {}; 'stratautl auth users' lists them",
               Printable(options.user)));
  }
  Rows rows = PermissionRows(context);
  for (const std::string& role : user->second.roles()) {
    AddRole(role, tables, &rows);
  }
  rows.Finish();
  return Status::Ok();
}

}  // namespace

void AddAuth(Command* root) {
  Command* const auth =
      root->Add("auth <command>", "Show users, roles and permissions");
  auth->notes = "Example:\n\n  stratautl auth users --data-dir data";
  const struct {
    const char* name;
    const char* about;
    Status (*run)(const Context&, const AuthArguments&);
  } lists[] = {{"users", "List all users and their roles", ListUsers},
               {"roles", "List all roles and their permissions", ListRoles}};
  for (const auto& [name, about, run] : lists) {
    auto options = std::make_shared<AuthArguments>();
    Command* const command = auth->Add(name, about);
    AddTarget(command, &options->target, "FILE");
    command->notes =
        Format("Example:\n\n  stratautl auth {} data/member/snap/db", name);
    SetRun(command, options, run);
  }
  auto options = std::make_shared<AuthArguments>();
  Command* const command =
      auth->Add("user", "Show one user's permissions, by role");
  command->positionals.Add("USER", &options->user, "User name");
  AddTarget(command, &options->target, "FILE");
  command->flags.Add("name", &options->name, "User name, instead of USER");
  command->notes = "Example:\n\n  stratautl auth user ann --data-dir data";
  SetRun(command, options, ShowUser);
}

}  // namespace strata::utl
