// A group of tabs. All groups share the chosen language, and the browser remembers it. A group that lacks the
// language shows its first tab.
import { h, nextTick, onMounted, ref, useId } from 'vue';

const STORAGE_KEY = 'tidemark-language';
const STEPS = { ArrowLeft: -1, ArrowRight: 1 };
const chosen = ref();

async function choose(label, button) {
  const { top } = button.getBoundingClientRect();
  chosen.value = label;
  localStorage.setItem(STORAGE_KEY, label);
  await nextTick();
  // The groups above this one have changed their height.
  window.scrollBy(0, button.getBoundingClientRect().top - top);
  button.focus({ preventScroll: true });
}

export const LanguageTabs = {
  props: { labels: String },
  setup(props, { slots }) {
    const id = useId();
    const labels = props.labels.split(' ');
    const isShown = (label) => label === (labels.includes(chosen.value) ? chosen.value : labels[0]);
    // The first rendering must equal the static page.
    onMounted(() => (chosen.value = localStorage.getItem(STORAGE_KEY)));

    function move({ key, currentTarget }) {
      if (!(key in STEPS)) return;
      const next = (labels.findIndex(isShown) + STEPS[key] + labels.length) % labels.length;
      void choose(labels[next], currentTarget.children[next]);
    }

    const tab = (label) =>
      h(
        'button',
        {
          id: `${id}-${label}`,
          role: 'tab',
          tabindex: isShown(label) ? 0 : -1,
          'aria-selected': isShown(label),
          onClick: ({ currentTarget }) => choose(label, currentTarget),
        },
        label,
      );
    const panel = (label) =>
      h(
        'div',
        { role: 'tabpanel', hidden: !isShown(label), 'aria-labelledby': `${id}-${label}` },
        slots[label](),
      );

    return () =>
      h('div', { class: 'tab-group' }, [
        h('div', { role: 'tablist', 'aria-label': 'Language', onKeydown: move }, labels.map(tab)),
        ...labels.map(panel),
      ]);
  },
};
