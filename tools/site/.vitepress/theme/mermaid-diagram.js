// Draws a `mermaid` block. The library is large, so it is a separate file that only pages with a diagram
// load.
import { useData, withBase } from 'vitepress';
import { h, onMounted, ref, useId, watch } from 'vue';

let library;

function loadMermaid() {
  library ??= new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = withBase('/mermaid.js');
    script.onload = () => resolve(window.mermaid);
    script.onerror = reject;
    document.head.append(script);
  });
  return library;
}

export const MermaidDiagram = {
  props: { source: String },
  setup(props) {
    const id = useId();
    const { isDark } = useData();
    const svg = ref('');

    async function draw() {
      const theme = isDark.value ? 'dark' : 'neutral';
      const mermaid = await loadMermaid();
      mermaid.initialize({ startOnLoad: false, theme });
      svg.value = (await mermaid.render(`diagram-${id}-${theme}`, props.source)).svg;
    }

    onMounted(() => watch(isDark, draw, { immediate: true }));
    return () => h('div', { class: 'diagram', innerHTML: svg.value });
  },
};
