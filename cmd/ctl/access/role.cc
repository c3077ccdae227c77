#include <memory>
#include <optional>

#include "base/cli/strings.h"
#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/requests.h"

namespace strata::ctl {
namespace {

struct RangeOptions {
  bool prefix = false;
  bool from_key = false;
};

// Sets the key and range_end of a permission or request, from the flags and the
// arguments from `first` on.
template <typename Range>
line::Outcome SetRange(const RangeOptions& options,
                       const std::vector<std::string>& arguments, size_t first,
                       Range* range) {
  const std::string& key = arguments[first];
  const bool has_end = arguments.size() > first + 1;
  // A range end is ignored after an empty key.
  if (options.prefix && options.from_key && (key.empty() || !has_end)) {
    return line::Outcome::BadArguments(
        "--from-key and --prefix flags are mutually exclusive");
  }
  if (has_end && !key.empty() && (options.prefix || options.from_key)) {
    return line::Outcome::BadArguments(
        Format("unexpected endkey argument with {} flag",
               options.prefix ? "--prefix" : "--from-key"));
  }
  if (options.prefix) {
    SetPrefix(key, range);
  } else if (options.from_key) {
    SetFromKey(key, range);
  } else if (key.empty()) {
    // The smallest possible key, as keys cannot be empty.
    range->set_key(std::string(1, '\0'));
  } else {
    range->set_key(key);
    if (has_end) range->set_range_end(arguments[first + 1]);
  }
  return {};
}

std::optional<authpb::Permission::Type> ParseType(const std::string& word) {
  if (word == "read") return authpb::Permission::READ;
  if (word == "write") return authpb::Permission::WRITE;
  if (word == "readwrite") return authpb::Permission::READWRITE;
  return std::nullopt;
}

line::Outcome CreateRole(Context& context) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "role add command requires role name as its argument");
  }
  const std::string& role = context.arguments[0];
  etcdserverpb::AuthRoleAddRequest request;
  request.set_name(role);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthRoleAddResponse>(
                       context, "/etcdserverpb.Auth/RoleAdd", request));
  return context.output->Confirm(Format("Role {} created", role), answer);
}

line::Outcome DeleteRole(Context& context) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "role delete command requires role name as its argument");
  }
  const std::string& role = context.arguments[0];
  etcdserverpb::AuthRoleDeleteRequest request;
  request.set_role(role);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthRoleDeleteResponse>(
                       context, "/etcdserverpb.Auth/RoleDelete", request));
  return context.output->Confirm(Format("Role {} deleted", role), answer);
}

line::Outcome GetRole(Context& context) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "role get command requires role name as its argument");
  }
  const std::string& role = context.arguments[0];
  etcdserverpb::AuthRoleGetRequest request;
  request.set_role(role);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthRoleGetResponse>(
                       context, "/etcdserverpb.Auth/RoleGet", request));
  return context.output->RoleGet(role, answer);
}

line::Outcome ListRoles(Context& context) {
  if (!context.arguments.empty()) {
    return line::Outcome::BadArguments(
        "role list command requires no arguments");
  }
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthRoleListResponse>(
                       context, "/etcdserverpb.Auth/RoleList",
                       etcdserverpb::AuthRoleListRequest()));
  return context.output->RoleList(answer);
}

line::Outcome Grant(Context& context, const RangeOptions& options) {
  const auto& arguments = context.arguments;
  if (arguments.size() < 3) {
    return line::Outcome::BadArguments(
        "role grant command requires role name, permission type, and key "
        "[endkey] as its argument");
  }
  etcdserverpb::AuthRoleGrantPermissionRequest request;
  request.set_name(arguments[0]);
  const auto type = ParseType(Lower(arguments[1]));
  if (!type) {
    return line::Outcome::BadArguments(
        Format("invalid permission type: {}", arguments[1]));
  }
  request.mutable_perm()->set_permtype(*type);
  line::Outcome wrong = SetRange(options, arguments, 2, request.mutable_perm());
  if (wrong.exit_code() != 0) return wrong;
  ASSIGN_OR_RETURN(
      const auto answer,
      Call<etcdserverpb::AuthRoleGrantPermissionResponse>(
          context, "/etcdserverpb.Auth/RoleGrantPermission", request));
  const auto& granted = request.perm();
  if (granted.key() == "compact_rev_key" && granted.range_end().empty() &&
      *type != authpb::Permission::READ) {
    *context.err << "Warning: on Strata, this role may now compact the history "
                    "of all keys; `keep set` protects a prefix\n";
  }
  return context.output->Confirm(Format("Role {} updated", arguments[0]),
                                 answer);
}

line::Outcome Revoke(Context& context, const RangeOptions& options) {
  const auto& arguments = context.arguments;
  if (arguments.size() < 2) {
    return line::Outcome::BadArguments(
        "role revoke-permission command requires role name and key [endkey] as "
        "its argument");
  }
  etcdserverpb::AuthRoleRevokePermissionRequest request;
  request.set_role(arguments[0]);
  line::Outcome wrong = SetRange(options, arguments, 1, &request);
  if (wrong.exit_code() != 0) return wrong;
  ASSIGN_OR_RETURN(
      const auto answer,
      Call<etcdserverpb::AuthRoleRevokePermissionResponse>(
          context, "/etcdserverpb.Auth/RoleRevokePermission", request));
  return context.output->RoleRevokePermission(arguments[0], arguments[1],
                                              request.range_end(), answer);
}

using RangeCommand = line::Outcome (*)(Context& context,
                                       const RangeOptions& options);

void AddRangeCommand(Command* role, const std::string& usage,
                     const std::string& about, const std::string& notes,
                     RangeCommand run) {
  const auto options = std::make_shared<RangeOptions>();
  Command* const command = role->Add(usage, about);
  command->flags.Add("prefix", &options->prefix,
                     "Apply to all keys with this prefix");
  command->flags.Add("from-key", &options->from_key,
                     "Apply to all keys greater than or equal to the key");
  command->notes = notes;
  command->run = [options, run](Context& context) {
    return run(context, *options);
  };
}

}  // namespace

void AddRole(Command* root) {
  Command* const role = root->Add(
      "role <command>", "Manages roles and their permissions", Group::kAccess);
  role->Add("add <role>", "Adds a role with no permissions")->run = CreateRole;
  role->Add("delete <role>", "Deletes a role")->run = DeleteRole;
  role->Add("get <role>", "Shows a role's permissions")->run = GetRole;
  role->Add("list", "Lists all roles")->run = ListRoles;
  AddRangeCommand(role, "grant-permission <role> <type> <key> [range_end]",
                  "Grants a role access to a key or range",
                  "The type is read, write or readwrite. Examples\n"
                  "  role grant-permission app readwrite /app/ --prefix\n"
                  "  role grant-permission audit read --from-key ''",
                  Grant);
  AddRangeCommand(role, "revoke-permission <role> <key> [range_end]",
                  "Revokes a permission from a role",
                  "Specify the same key or range as in the grant. Example\n"
                  "  role revoke-permission app /app/ --prefix",
                  Revoke);
}

}  // namespace strata::ctl
