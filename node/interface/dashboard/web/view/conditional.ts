// Solid's `Show` and `Match`, with an accessor that is safe to read at any time.
//
// Solid's accessor throws "Stale read" once the condition is false. Props are lazy, so any timer, promise or library callback that reads a
// prop can reach the accessor after its component was removed. These versions return the last truthy value instead.

// biome-ignore lint/style/noRestrictedImports: this module wraps the restricted components.
import { type Accessor, createMemo, type JSX, Match as SolidMatch, Show as SolidShow } from "solid-js";

interface ConditionalProps {
  when: unknown;
  keyed?: boolean;
  fallback?: JSX.Element;
  children: JSX.Element | ((value: Accessor<unknown>) => JSX.Element);
}

type Conditional = (props: ConditionalProps) => JSX.Element;

export const Show = withLastValue(SolidShow as Conditional) as typeof SolidShow;
export const Match = withLastValue(SolidMatch as Conditional) as typeof SolidMatch;

function withLastValue(component: Conditional): Conditional {
  return (props) => {
    // A keyed component passes a plain value, which cannot become stale.
    if (props.keyed) return component(props);
    const condition = createMemo(() => props.when);
    const lastValue = createMemo<unknown>((previous) => condition() || previous);
    return component({
      get when() {
        return condition();
      },
      get fallback() {
        return props.fallback;
      },
      get children() {
        const children = props.children;
        // Solid recognizes a render callback by its parameter count.
        return typeof children === "function" && children.length > 0 ? (_value: unknown) => children(lastValue) : children;
      },
    });
  };
}
