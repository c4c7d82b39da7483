// The plugin for missing exports can list an accessor of a class as a member of a module, with a broken link.
// This plugin removes such entries. The accessor stays on the page of its class.
import { Converter, ReflectionKind } from 'typedoc';

export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const accessor of project.getReflectionsByKind(ReflectionKind.Accessor))
      if (accessor.parent.kindOf(ReflectionKind.SomeModule)) project.removeReflection(accessor);
  });
}
