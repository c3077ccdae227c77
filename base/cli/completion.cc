#include "base/cli/completion.h"

#include <functional>
#include <vector>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"

namespace strata::line {
namespace {

// `command` and all below it.
void Walk(const Command& command,
          const std::function<void(const Command&)>& visit) {
  visit(command);
  for (const auto& below : command.commands()) Walk(*below, visit);
}

// 'it'\''s', for bash, zsh and fish.
std::string Quote(const std::string& text) {
  std::string out = "'";
  for (const char c : text) out += c == '\'' ? "'\\''" : std::string(1, c);
  return out + "'";
}

// "--prefix --limit", including inherited flags.
std::string FlagNames(const Command& command) {
  std::vector<std::string> names;
  for (const Flag* flag : command.AllFlags()) {
    if (!flag->hidden) names.push_back("--" + flag->name);
  }
  return Join(names, " ");
}

// Returns all commands ("'lease grant'") except help, which takes the others'
// names as arguments.
std::vector<std::string> Paths(const Command& root) {
  std::vector<std::string> paths;
  Walk(root, [&paths](const Command& command) {
    const std::string path = command.path();
    if (!path.empty() && path != "help") paths.push_back(Quote(path));
  });
  return paths;
}

// Completes a flag's value: with one of its words, or else with the shell's
// default, file names.
std::string ValueCases(const Command& root) {
  std::string cases;
  std::string others;
  Walk(root, [&](const Command& command) {
    for (const Flag& flag : command.flags.all()) {
      if (flag.is_switch()) continue;
      std::string typed = "--" + flag.name;
      if (flag.letter != 0) typed += std::string("|-") + flag.letter;
      if (flag.words.empty()) {
        others += (others.empty() ? "" : "|") + typed;
      } else {
        cases += Format("    {}) found={}; return ;;\n", typed,
                        Quote(Join(flag.words, " ")));
      }
    }
  });
  return Format("{}    {}) return ;;\n", cases, others);
}

// The part that bash and zsh share. It gets the preceding words in `before` and
// the word being typed in `current`, and stores the candidates in `found`. It
// avoids variable names that are special in a shell, such as zsh's `path` and
// `words`.
std::string WordsFunction(const Command& root) {
  std::string words;
  Walk(root, [&](const Command& command) {
    words += Format(
        "    {})\n      names={}\n      flags={} ;;\n", Quote(command.path()),
        Quote(Join(command.SubcommandNames(), " ")), Quote(FlagNames(command)));
  });
  return Format(
      "__{}_words() {{\n"
      "  local place='' word='' next names flags\n"
      "  for word in \"${{before[@]}}\"; do\n    next=\"${{place:+$place "
      "}}$word\"\n    case \"$next\" in\n"
      "      {}) place=$next ;;\n    esac\n  done\n  found=''\n  case "
      "\"$word\" in\n{}  esac\n  case \"$place\" in\n{}  esac\n  case "
      "\"$current\" in\n"
      "    -*) found=$flags ;;\n"
      "    *) found=$names ;;\n  esac\n}}\n",
      root.name(), Join(Paths(root), "|"), ValueCases(root), words);
}

std::string BashCompletion(const Command& root) {
  const std::string& name = root.name();
  return Format(
      "# bash completion for {}\n{}_{}() {{\n"
      "  local current=${{COMP_WORDS[COMP_CWORD]}} found\n"
      "  local before=(\"${{COMP_WORDS[@]:1:COMP_CWORD-1}}\")\n"
      "  # The = between a flag and its value is a word here.\n  [ "
      "\"$current\" = = ] && current=''\n  [ \"${{COMP_WORDS[COMP_CWORD-1]}}\" "
      "= = ] &&\n"
      "    unset 'before[COMP_CWORD-2]'\n"
      "  __{}_words\n"
      "  COMPREPLY=($(compgen -W \"$found\" -- \"$current\"))\n}}\n"
      "complete -o default -F _{} {}\n",
      name, WordsFunction(root), name, name, name, name);
}

std::string ZshCompletion(const Command& root) {
  const std::string& name = root.name();
  return Format(
      "#compdef {}\n{}_{}() {{\n"
      "  local current=${{words[CURRENT]}}\n"
      "  local -a before=(\"${{(@)words[2,CURRENT-1]}}\")\n"
      "  local found\n"
      "  if [[ $current = --*=* ]]; then\n"
      "    before+=(\"${{current%%=*}}\")\n"
      "    current=${{current#*=}}\n"
      "    compset -P 1 '*='\n  fi\n"
      "  __{}_words\n  if [ -n \"$found\" ]; then\n"
      "    compadd -- ${{=found}}\n  else\n    _files\n  fi\n}}\nif [ "
      "\"$funcstack[1]\" = _{} ]; then _{}; else compdef _{} {}; fi\n",
      name, WordsFunction(root), name, name, name, name, name, name);
}

std::string FishCompletion(const Command& root) {
  const std::string& name = root.name();
  const std::string at = "__" + name + "_at";
  std::string out = Format(
      "# fish completion for {}\n"
      "function {} -d 'Whether this command is typed'\n"
      "    set -l place ''\n"
      "    for word in (commandline -opc)[2..-1]\n"
      "        set -l next (string trim -- \"$place $word\")\n"
      "        contains -- \"$next\" {}\n"
      "        and set place $next\n    end\n    test \"$place\" = "
      "\"$argv\"\nend\n",
      name, at, Join(Paths(root), " "));
  Walk(root, [&](const Command& command) {
    const std::string path = command.path();
    const std::string when =
        " -n " + Quote(at + (path.empty() ? "" : " " + path));
    for (const auto& below : command.commands()) {
      out += Format("complete -c {} -f{} -a {} -d {}\n", name, when,
                    below->name(), Quote(below->about()));
    }
    // The root's flags come last, and are listed once, for all commands.
    const bool is_root = &command == &root;
    std::vector<const Flag*> flags = command.AllFlags();
    if (!is_root) flags.resize(flags.size() - root.flags.all().size());
    for (const Flag* each : flags) {
      const Flag& flag = *each;
      if (flag.hidden) continue;
      out += Format("complete -c {}{} -l {}", name, is_root ? "" : when,
                    flag.name);
      if (flag.letter != 0) out += std::string(" -s ") + flag.letter;
      if (!flag.words.empty()) out += " -x -a " + Quote(Join(flag.words, " "));
      if (flag.words.empty() && !flag.is_switch()) out += " -r";
      out += Format(" -d {}\n", Quote(flag.help));
    }
  });
  return out;
}

std::string PowerShellCompletion(const Command& root) {
  std::string table;
  Walk(root, [&table](const Command& command) {
    table += Format("    {} = {}, {}\n", Quote(command.path()),
                    Quote(Join(command.SubcommandNames(), " ")),
                    Quote(FlagNames(command)));
  });
  return "Register-ArgumentCompleter -Native -CommandName " + root.name() +
         " -ScriptBlock {\n"
         "  param($current, $line, $cursor)\n"
         "  $table = @{\n" +
         table + R"(  }
  $place = ''
  foreach ($word in $line.CommandElements | Select-Object -Skip 1) {
    $next = "$place $word".Trim()
    if ($word.Extent.EndOffset -lt $cursor -and $table.ContainsKey($next)) {
      $place = $next
    }
  }
  $table[$place][[int]$current.StartsWith('-')] -split ' ' |
    Where-Object { $_ -and $_.StartsWith($current) }
}
)";
}

}  // namespace

void AddCompletion(Command* root, const std::string& group) {
  Command* const completion = root->Add(
      "completion <shell>", "Prints a shell completion script", group);
  completion->notes =
      Format("Example\n  {} completion bash > /etc/bash_completion.d/{}",
             root->name(), root->name());
  const auto add = [&](const std::string& shell, auto script,
                       const std::string& before, const std::string& after) {
    Command* const command = completion->Add(
        shell, Format("Prints the completion script for {}", shell));
    command->notes = Format("Example\n  {}{} completion {}{}", before,
                            root->name(), shell, after);
    command->print = [root, script](const auto& /*arguments*/) {
      return script(*root);
    };
  };
  const std::string& name = root->name();
  add("bash", BashCompletion, "source <(",
      Format(")\n\nor save it as /etc/bash_completion.d/{}.", name));
  add("zsh", ZshCompletion, "source <(",
      Format(")\n\nor save it as _{} in a directory of $fpath.", name));
  add("fish", FishCompletion, "",
      Format(" > ~/.config/fish/completions/{}.fish", name));
  add("powershell", PowerShellCompletion, "",
      " | Out-String | Invoke-Expression");
}

}  // namespace strata::line
