// A plugin that keeps clang-tidy's checks to our own declarations. Version 14
// matches them against all of every system header, and then drops what it found
// there: that is most of its time.

#include <clang/AST/ASTConsumer.h>
#include <clang/AST/ASTContext.h>
#include <clang/Frontend/FrontendPluginRegistry.h>

#include <memory>
#include <string>
#include <vector>

namespace {

class OwnDeclarations : public clang::ASTConsumer {
  void HandleTranslationUnit(clang::ASTContext& context) override {
    const clang::SourceManager& files = context.getSourceManager();
    std::vector<clang::Decl*> own;
    for (clang::Decl* declaration : context.getTranslationUnitDecl()->decls()) {
      const auto place = files.getExpansionLoc(declaration->getLocation());
      if (place.isValid() && !files.isInSystemHeader(place) &&
          files.getFilename(place).take_back(5) != ".pb.h") {
        own.push_back(declaration);
      }
    }
    context.setTraversalScope(own);
  }
};

class ScopePlugin : public clang::PluginASTAction {
  std::unique_ptr<clang::ASTConsumer> CreateASTConsumer(
      clang::CompilerInstance&, llvm::StringRef) override {
    return std::make_unique<OwnDeclarations>();
  }
  bool ParseArgs(const clang::CompilerInstance&,
                 const std::vector<std::string>&) override {
    return true;
  }
  ActionType getActionType() override { return AddBeforeMainAction; }
};

const clang::FrontendPluginRegistry::Add<ScopePlugin> registered(
    "own-declarations", "leaves system headers out");

}  // namespace
