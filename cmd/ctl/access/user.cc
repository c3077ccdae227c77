#include <memory>
#include <sstream>

#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"

namespace strata::ctl {
namespace {

// Prompts twice without echo or, if not interactive, reads a line of one word.
line::Outcome ReadPassword(Context& context, const std::string& user,
                           bool interactive, std::string* password) {
  if (!interactive) {
    std::string line;
    std::getline(*context.in, line);
    const auto text = context.PasswordOf(line);
    if (!text.ok()) return {text.status(), line::Exit::kBadArguments};
    std::istringstream words(*text);
    if (std::string more; words >> *password >> more) {
      return line::Outcome::BadArguments(
          "the password has a space, at which etcdctl would cut it off; "
          "--interactive=true reads the whole line");
    }
    if (password->empty()) return line::Outcome::BadArguments("empty password");
    return {};
  }
  const auto first = context.AskSecretly(Format("Password of {}: ", user));
  if (!first.ok()) return {first.status(), line::Exit::kBadArguments};
  if (first->empty()) return line::Outcome::BadArguments("empty password");
  const auto second = context.AskSecretly(
      Format("Type password of {} again for confirmation: ", user));
  if (!second.ok()) return {second.status(), line::Exit::kBadArguments};
  if (*first != *second) {
    return line::Outcome::BadArguments("given passwords are different");
  }
  *password = *first;
  return {};
}

struct AddOptions {
  bool interactive = true;
  std::string password = {};
  bool no_password = false;
};

// Gets the name and password from "name", "name:password", the flags or a
// prompt.
line::Outcome FillIn(Context& context, const AddOptions& options,
                     etcdserverpb::AuthUserAddRequest* request) {
  const std::string& argument = context.arguments[0];
  request->set_name(argument);
  request->mutable_options()->set_no_password(options.no_password);
  if (options.no_password) return {};
  if (!options.password.empty()) {
    request->set_password(options.password);
    return {};
  }
  const size_t colon = argument.find(':');
  if (colon == std::string::npos) {
    return ReadPassword(context, argument, options.interactive,
                        request->mutable_password());
  }
  if (colon == 0) {
    return line::Outcome::BadArguments("empty user name is not allowed");
  }
  request->set_name(argument.substr(0, colon));
  request->set_password(argument.substr(colon + 1));
  return {};
}

line::Outcome CreateUser(Context& context, const AddOptions& options) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "user add command requires user name as its argument");
  }
  etcdserverpb::AuthUserAddRequest request;
  line::Outcome wrong = FillIn(context, options, &request);
  if (wrong.exit_code() != 0) return wrong;
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthUserAddResponse>(
                       context, "/etcdserverpb.Auth/UserAdd", request));
  return context.output->Confirm(Format("User {} created", request.name()),
                                 answer);
}

line::Outcome DeleteUser(Context& context) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "user delete command requires user name as its argument");
  }
  const std::string& user = context.arguments[0];
  etcdserverpb::AuthUserDeleteRequest request;
  request.set_name(user);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthUserDeleteResponse>(
                       context, "/etcdserverpb.Auth/UserDelete", request));
  return context.output->Confirm(Format("User {} deleted", user), answer);
}

// Prints the user's roles with their permissions.
line::Outcome ShowDetail(Context& context, const std::string& user,
                         const etcdserverpb::AuthUserGetResponse& answer) {
  context.output->Say(Format("User: {}", user));
  for (const std::string& role : answer.roles()) {
    context.output->Say("");
    etcdserverpb::AuthRoleGetRequest request;
    request.set_role(role);
    ASSIGN_OR_RETURN(const auto permissions,
                     Call<etcdserverpb::AuthRoleGetResponse>(
                         context, "/etcdserverpb.Auth/RoleGet", request));
    RETURN_IF_ERROR(context.output->RoleGet(role, permissions));
  }
  return {};
}

line::Outcome GetUser(Context& context, bool detail) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "user get command requires user name as its argument");
  }
  const std::string& user = context.arguments[0];
  etcdserverpb::AuthUserGetRequest request;
  request.set_name(user);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthUserGetResponse>(
                       context, "/etcdserverpb.Auth/UserGet", request));
  return detail ? ShowDetail(context, user, answer)
                : context.output->UserGet(user, answer);
}

line::Outcome ListUsers(Context& context) {
  if (!context.arguments.empty()) {
    return line::Outcome::BadArguments(
        "user list command requires no arguments");
  }
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthUserListResponse>(
                       context, "/etcdserverpb.Auth/UserList",
                       etcdserverpb::AuthUserListRequest()));
  return context.output->UserList(answer);
}

line::Outcome ChangePassword(Context& context, bool interactive) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "user passwd command requires user name as its argument");
  }
  const std::string& user = context.arguments[0];
  etcdserverpb::AuthUserChangePasswordRequest request;
  request.set_name(user);
  line::Outcome wrong =
      ReadPassword(context, user, interactive, request.mutable_password());
  if (wrong.exit_code() != 0) return wrong;
  ASSIGN_OR_RETURN(
      const auto answer,
      Call<etcdserverpb::AuthUserChangePasswordResponse>(
          context, "/etcdserverpb.Auth/UserChangePassword", request));
  return context.output->Confirm("Password updated", answer);
}

line::Outcome GrantRole(Context& context) {
  const auto& arguments = context.arguments;
  if (arguments.size() != 2) {
    return line::Outcome::BadArguments(
        "user grant command requires user name and role name as its argument");
  }
  etcdserverpb::AuthUserGrantRoleRequest request;
  request.set_user(arguments[0]);
  request.set_role(arguments[1]);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthUserGrantRoleResponse>(
                       context, "/etcdserverpb.Auth/UserGrantRole", request));
  return context.output->Confirm(
      Format("Role {} is granted to user {}", arguments[1], arguments[0]),
      answer);
}

line::Outcome RevokeRole(Context& context) {
  const auto& arguments = context.arguments;
  if (arguments.size() != 2) {
    return line::Outcome::BadArguments(
        "user revoke-role requires user name and role name as its argument");
  }
  etcdserverpb::AuthUserRevokeRoleRequest request;
  request.set_name(arguments[0]);
  request.set_role(arguments[1]);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::AuthUserRevokeRoleResponse>(
                       context, "/etcdserverpb.Auth/UserRevokeRole", request));
  return context.output->Confirm(
      Format("Role {} is revoked from user {}", arguments[1], arguments[0]),
      answer);
}

void AddUserAdd(Command* user) {
  const auto options = std::make_shared<AddOptions>();
  Command* const add = user->Add("add <user>", "Adds a user");
  add->flags.Add(
      "interactive", &options->interactive,
      "Prompt for the password; if false, read it from standard input");
  add->flags.Add("new-user-password", &options->password,
                 "The password (visible to other users of this machine)");
  add->flags.Add(
      "no-password", &options->no_password,
      "Create a user that authenticates only by certificate common name");
  add->notes =
      "Examples\n"
      "  user add alice\n"
      "  user add alice --interactive=false < password.txt";
  add->run = [options](Context& context) {
    return CreateUser(context, *options);
  };
}

void AddUserGet(Command* user) {
  const auto detail = std::make_shared<bool>(false);
  Command* const get = user->Add("get <user>", "Shows a user's roles");
  get->flags.Add("detail", detail.get(),
                 "Also show the permissions of each role");
  get->run = [detail](Context& context) { return GetUser(context, *detail); };
}

void AddUserPasswd(Command* user) {
  const auto interactive = std::make_shared<bool>(true);
  Command* const passwd =
      user->Add("passwd <user>", "Changes a user's password");
  passwd->flags.Add(
      "interactive", interactive.get(),
      "Prompt for the password; if false, read it from standard input");
  passwd->run = [interactive](Context& context) {
    return ChangePassword(context, *interactive);
  };
}

}  // namespace

void AddUser(Command* root) {
  Command* const user = root->Add(
      "user <command>", "Manages users and their roles", Group::kAccess);
  AddUserAdd(user);
  user->Add("delete <user>", "Deletes a user")->run = DeleteUser;
  AddUserGet(user);
  user->Add("list", "Lists all users")->run = ListUsers;
  AddUserPasswd(user);
  Command* const grant =
      user->Add("grant-role <user> <role>", "Grants a role to a user");
  grant->notes = "Example\n  user grant-role alice app";
  grant->run = GrantRole;
  user->Add("revoke-role <user> <role>", "Revokes a role from a user")->run =
      RevokeRole;
}

}  // namespace strata::ctl
